package io.floatvalve.internal.rate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.RateLimit;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests of the rate limits that applications set for their own messages. */
final class RateLimitsTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

  /** Returns the longest delay, if this many messages are published at the same time. */
  private static long reserve(RateLimit limit, int messages, int bytes, String partition) {
    long longest = 0;
    for (int i = 0; i < messages; i++) {
      longest =
          Math.max(longest, ((EvenRateLimit.Source) limit).limiter().reserve(bytes, partition));
    }
    return longest;
  }

  @Test
  void messages_areSpreadEvenlyOverTheSecond() {
    for (long perSecond : new long[] {1, 7, 49, 50, 51, 150, 1_000, 12_345}) {
      long start = System.nanoTime();
      long last = reserve(RateLimit.messagesPerSecond(perSecond), (int) perSecond, 10, "");
      long elapsed = System.nanoTime() - start;

      assertThat(last)
          .as("with a limit of %s messages per second", perSecond)
          .isBetween(0L, SECOND);
      assertThat(last + elapsed)
          .as("with a limit of %s messages per second", perSecond)
          .isGreaterThan((long) (0.9 * SECOND) - SECOND / Math.min(50, perSecond));
    }
  }

  @Test
  void messageLargerThanTheByteRate_waitsLonger() {
    RateLimit limit = RateLimit.bytesPerSecond(1_000);

    assertThat(reserve(limit, 1, 3_000, "")).isBetween(2 * SECOND, 3 * SECOND);
    assertThat(reserve(limit, 1, 0, "")).as("delay of later messages").isPositive();
  }

  @Test
  void eachPartition_hasItsOwnRateLimit() {
    RateLimit limit = RateLimit.messagesPerSecond(1).perPartition();

    assertThat(reserve(limit, 2, 1, "a")).isPositive();
    assertThat(reserve(limit, 1, 1, "b")).isZero();
  }

  @Test
  void slowestRateLimit_determinesTheDelay() {
    RateLimits limits =
        new RateLimits(
            List.of(RateLimit.messagesPerSecond(1_000), RateLimit.bytesPerSecond(10)), 0);
    Object message = new Object();
    long now = 0;

    long wait = limits.nanosUntilAdmitted(message, 20, "", now);

    assertThat(wait).isGreaterThan(SECOND / 2);
    assertThat(limits.nanosUntilAdmitted(message, 20, "", now + wait - 1)).isEqualTo(1);
    assertThat(limits.nanosUntilAdmitted(message, 20, "", now + wait)).isZero();
    assertThat(limits.messagesPerSecond()).isEqualTo(1_000);
    assertThat(limits.bytesPerSecond()).isEqualTo(10);
  }

  @Test
  void exceptionForAnInvalidRateLimit_containsTheValidRange() {
    assertThatThrownBy(() -> RateLimit.messagesPerSecond(0))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("messagesPerSecond must be from 1 to 1000000000, was 0");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "0 | PT1M | the messages of a rate limit must be from 1 to 1000000000, was 0",
        "100 | PT0.06S | the period of a rate limit must be from 1 s to 24 h, was 60 ms",
        "100 | -PT1S | the period of a rate limit must be from 1 s to 24 h, was -1 s",
        "100 | P30D | the period of a rate limit must be from 1 s to 24 h, was 30 days"
      })
  void senselessLimitForAPeriod_throws(long count, Duration per, String text) {
    assertThatThrownBy(() -> RateLimit.messages(count, per))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage(text);
  }

  @Test
  void lowestLimit_letsOneMessagePass_andTheNextADayLater() {
    RateLimit limit = RateLimit.messages(1, Duration.ofDays(1));

    assertThat(reserve(limit, 1, 1, "")).isZero();
    assertThat(Duration.ofNanos(reserve(limit, 1, 1, "")))
        .isCloseTo(Duration.ofDays(1), Duration.ofMinutes(5));
  }
}
