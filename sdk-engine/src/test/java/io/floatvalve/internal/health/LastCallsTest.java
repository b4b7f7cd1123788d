package io.floatvalve.internal.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

final class LastCallsTest {
  private static final int TEN_MINUTES = 600_000;

  private final LastCalls calls = new LastCalls();
  private long now;

  @Test
  void limit_isThreeSeconds_afterTwentyQuickCalls() {
    record(19, 1);
    assertThat(overdue()).hasSeconds(30);
    record(1, 1);
    assertThat(overdue()).hasSeconds(3);
  }

  @Test
  void limit_followsLongCalls_fromTheFirstOne() {
    record(1, 35_000);
    assertThat(overdue()).hasSeconds(350);
  }

  @Test
  void singleLongCall_raisesTheLimitOnlyUpToTheWarning() {
    record(1, TEN_MINUTES);
    record(9, 1);
    assertThat(overdue()).hasSeconds(30);
  }

  @Test
  void severalLongCalls_countUntilAHundredOthersHaveFollowed() {
    record(16, TEN_MINUTES);
    record(98, 1);
    assertThat(overdue()).hasMinutes(30);
    record(1, 1);
    assertThat(overdue()).hasSeconds(30);
  }

  @Test
  void fewLongCallsAmongQuickOnes_allowThreeTimesTheirLength() {
    record(50, 20);
    record(2, 10_000);
    assertThat(overdue()).hasSeconds(30);
  }

  @Test
  void batch_isOneCall() {
    record(2, 10_000);
    for (int i = 0; i < 500; i++) {
      calls.record(now, now + 1);
    }
    assertThat(calls.latest())
        .isEqualTo(new LastCalls.Latest(3, Duration.ofNanos(1), Duration.ofSeconds(10)));
  }

  @Test
  void latestCalls_areThoseThatStartedLast_andNotTheStragglersOfABurst() {
    for (int i = 0; i < 40; i++) {
      long start = 40L - i;
      calls.record(start, start + (i < 20 ? 1_000 : 9_000));
    }
    assertThat(calls.latest().p50()).hasNanos(1_000);
  }

  private void record(int count, int millis) {
    for (int i = 0; i < count; i++) {
      long start = now;
      now += millis * 1_000_000L;
      calls.record(start, now);
    }
  }

  private Duration overdue() {
    return calls.expectation(Duration.ofSeconds(30)).overdue();
  }
}
