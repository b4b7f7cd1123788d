package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.PrefetchRule.Sample;
import java.util.PriorityQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the rule against a simulated broker that works with permits, in simulated time. */
final class PrefetchRuleTest {
  private static final long MS = 1_000_000;
  private static final int ANY = Integer.MAX_VALUE;

  private final PriorityQueue<Long> arrivals = new PriorityQueue<>();
  private final PriorityQueue<Long> running = new PriorityQueue<>();
  private int handlers = 16;
  private PrefetchRule rule = new PrefetchRule(handlers, 1_000, 32 << 20, 0);
  private int bytes = 100;
  private long publishEvery;
  private long lastArrival;
  private int buffered;
  private long now;

  /** Returns the share of the time in which the handlers were busy. */
  private double run(int seconds, int handlerMillis, int roundTripMillis) {
    long busy = 0;
    long steps = seconds * 10_000L;
    for (long i = 0; i < steps; i++, now += MS / 10) {
      for (; !arrivals.isEmpty() && arrivals.peek() <= now; arrivals.remove()) {
        buffered++;
      }
      for (; !running.isEmpty() && running.peek() <= now; running.remove()) {
        rule.handled(now, handlerMillis * MS, handlers);
      }
      while (running.size() < handlers && buffered > 0) {
        rule.received(now, bytes, --buffered);
        running.add(now + handlerMillis * MS);
      }
      if (running.size() < handlers) {
        rule.starved(now, handlers - running.size(), handlers, 0);
      }
      if (now % (50 * MS) == 0) {
        rule.tick(now, new Sample(0, 0, (long) buffered * bytes, false, false));
      }
      while (buffered + arrivals.size() < rule.wanted(ANY)) {
        lastArrival = Math.max(now + roundTripMillis * MS, lastArrival + publishEvery);
        arrivals.add(lastArrival);
      }
      busy += running.size();
    }
    return busy / (double) (steps * handlers);
  }

  @ParameterizedTest
  @CsvSource({
    "16,1,1",
    "16,1,20",
    "16,5,200",
    "16,20,20",
    "1,1,100",
    "1,50,20",
    "1000,100,20",
    "200,2000,20"
  })
  void handlers_areKeptBusy(int count, int handlerMillis, int roundTripMillis) {
    handlers = count;
    rule = new PrefetchRule(count, 1_000, 32 << 20, 0);
    run(3, handlerMillis, roundTripMillis);
    assertThat(run(20, handlerMillis, roundTripMillis)).isGreaterThan(0.95);
  }

  @Test
  void prefetch_shrinks_whenTheBrokerComesCloser() {
    run(3, 1, 30);
    assertThat(rule.wanted(ANY)).isGreaterThan(450);
    run(10, 1, 1);
    assertThat(rule.wanted(ANY)).isLessThan(100);
  }

  @Test
  void slowHandlers_getFewMessages() {
    run(3, 1, 30);
    run(10, 4_000, 30);
    assertThat(rule.wanted(ANY)).isLessThan(4);
    assertThat(rule.isTooMany(5)).isTrue();
    assertThat(rule.isTooMany(2)).isFalse();
  }

  @Test
  void rareMessages_doNotRaiseThePrefetch() {
    publishEvery = 20 * MS;
    run(30, 1, 1);
    assertThat(rule.wanted(ANY)).isLessThan(100);
  }

  @Test
  void largeMessages_stayWithinTheMemoryLimit() {
    bytes = 1 << 20;
    run(3, 1, 30);
    assertThat(rule.wanted(ANY)).isEqualTo(32);
  }

  @Test
  void stuckHandlers_getTheirPrefetchBack() {
    run(3, 1, 30);
    rule.tick(now, new Sample(0, 0, 0, true, false));
    assertThat(rule.wanted(ANY)).isEqualTo(2);
    assertThat(run(1, 1, 30)).isGreaterThan(0.95);
  }

  /**
   * Lets all wanted messages arrive and wait for one key, for some round trips. Returns how many
   * wait.
   */
  private int blockAll(int roundTrips) {
    int blocked = 0;
    for (int i = 0; i < roundTrips; i++) {
      for (;
          blocked < rule.wanted(ANY) && rule.mayPoll(blocked, (long) blocked * bytes);
          blocked++) {
        rule.received(now, bytes, 0);
      }
      rule.starved(now, 15, 16, blocked);
      rule.tick(now, new Sample(blocked, (long) blocked * bytes, 0, false, false));
    }
    return blocked;
  }

  @ParameterizedTest
  @CsvSource({"100,30000", "65536,512"})
  void blockedMessages_getRoom_upToTheMemoryLimit(int size, int expected) {
    bytes = size;
    assertThat(blockAll(12)).isEqualTo(expected);
    assertThat(rule.wanted(ANY)).isLessThan(expected + 20);
  }

  @Test
  void reserve_ends_whenNothingIsBlocked() {
    blockAll(5);
    run(3, 1, 1);
    assertThat(rule.wanted(ANY)).isLessThan(100);
  }

  @Test
  void reserve_isSmaller_afterMessagesNearlyTimedOut() {
    int blocked = blockAll(12);
    rule.tick(now, new Sample(blocked, 0, 0, false, true));
    assertThat(blockAll(12)).isEqualTo(blocked / 4);
  }

  @Test
  void messagesThatComeOneByOne_needLittle_untilABacklogBegins() {
    handlers = 4;
    rule = new PrefetchRule(handlers, 1_000, 32 << 20, 0);
    publishEvery = 20 * MS;
    run(5, 20, 1);
    assertThat(rule.ahead()).isEqualTo(16);

    publishEvery = 0;
    lastArrival = now;
    arrivals.clear();

    assertThat(run(2, 1, 20)).isGreaterThan(0.75);
  }

  @Test
  void firstSlowCallAfterBeingStuck_decidesTheSpeed() {
    run(2, 1, 1);
    for (int i = 0; i < 100; i++) {
      rule.handled(now, MS, handlers);
    }
    rule.tick(now + 300 * MS, new Sample(0, 0, 0, true, false));

    rule.handled(now + 1_000 * MS, 1_000 * MS, handlers);
    rule.tick(now + 1_050 * MS, new Sample(0, 0, 0, false, false));

    assertThat(rule.ahead()).isEqualTo(handlers / 4);
  }

  @Test
  void handlersThatAreStillIdleAtTheTick_raiseThePrefetch() {
    int before = 0;
    for (long start = 0; start <= 100 * MS; start += 100 * MS) {
      for (int i = 0; i < 200; i++) {
        rule.received(start, bytes, 0);
        rule.handled(start, MS / 10, handlers);
      }
      before = rule.ahead();
      rule.starved(start + MS, start == 0 ? 0 : handlers, handlers, 0);
      rule.tick(start + 100 * MS, new Sample(0, 0, 0, false, false));
    }

    assertThat(rule.ahead()).isGreaterThan(before);
  }
}
