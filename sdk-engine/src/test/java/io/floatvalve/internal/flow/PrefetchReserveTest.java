package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.PrefetchRule.Sample;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the space that {@link PrefetchRule} adds for messages that wait for their key. */
final class PrefetchReserveTest {
  private static final int ANY = Integer.MAX_VALUE;

  private long now = START;
  private PrefetchRule rule = new PrefetchRule(16, 1_000, 32 << 20, now);

  /** All messages have one key, whose handler hangs. Returns how many the consumer fetches. */
  private int fetchBlockedMessages(int bytes) {
    int blocked = 0;
    for (int roundTrip = 0; roundTrip < 12; roundTrip++) {
      while (blocked < rule.wanted(ANY) && rule.mayPoll(blocked, (long) blocked * bytes)) {
        rule.received(now, bytes, 0);
        blocked++;
      }
      rule.starved(now, 15, 16, blocked);
      rule.tick(now, new Sample(blocked, (long) blocked * bytes, 0, false));
    }
    return blocked;
  }

  private void tickForSeconds(int seconds, int blocked) {
    for (int i = 0; i < seconds; i++) {
      now += SECOND;
      rule.tick(now, new Sample(blocked, 0, 0, false));
    }
  }

  private int reserve() {
    return rule.wanted(ANY) - rule.ahead();
  }

  @Test
  void reserve_beginsWhenAHandlerIsFree_andEndsWhenNothingIsBlocked() {
    tickForSeconds(3, 50);
    assertThat(reserve()).isZero();

    rule.starved(now, 1, 16, 50);
    tickForSeconds(3, 50);
    assertThat(reserve()).isEqualTo(200);
    assertThat(rule.reason(ANY)).contains("wait for their key");

    tickForSeconds(3, 0);
    assertThat(reserve()).isZero();
  }

  @ParameterizedTest(name = "{2} of {1} bytes in {0} KiB")
  @CsvSource({"32768, 100, 30000", "32768, 65536, 512", "4096, 100, 4096", "256, 100, 1000"})
  void searchForOtherKeys_endsAtTheMemoryLimit(long memory, int bytes, int expected) {
    rule = new PrefetchRule(16, 1_000, memory << 10, now);

    assertThat(fetchBlockedMessages(bytes)).isEqualTo(expected);
    assertThat(rule.wanted(ANY)).isLessThan(expected + 20);
  }

  @Test
  void fullMemory_isGivenAsTheReason() {
    fetchBlockedMessages(1 << 20);

    assertThat(rule.reason(ANY)).contains("memoryLimit");
  }
}
