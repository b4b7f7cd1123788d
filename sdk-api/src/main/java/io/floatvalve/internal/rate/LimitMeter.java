package io.floatvalve.internal.rate;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * Measures how much of one rate limit a publisher or consumer uses. It counts messages when they
 * start, because any number of them can arrive and then wait. If each partition has its own limit,
 * the busiest partition counts.
 *
 * <p>A limit for each second is compared with the busiest second of the last minute. A limit for a
 * longer period is compared with the last such period, because a single message exceeds a second's
 * share of 40 a minute. For the same reason, a limit of one message is measured over 60 of its
 * periods: one message a second counts as 60 a minute. Not thread-safe.
 */
final class LimitMeter {
  private final EvenRateLimit limit;
  private final long count;
  private final Duration period;
  private final double seconds;
  private final long startNanos;
  private final Map<String, PeakSecond> partitions = new HashMap<>();

  LimitMeter(EvenRateLimit limit, long now) {
    this.limit = limit;
    int periods = limit.count() == 1 && !limit.countsBytes() ? 60 : 1;
    this.count = limit.count() * periods;
    this.period = limit.per().multipliedBy(periods);
    this.seconds = periods * (limit.per().toNanos() / 1e9);
    this.startNanos = now;
  }

  void add(int bytes, String partition, long now) {
    partitions
        .computeIfAbsent(limit.isByPartition() ? partition : "", name -> new PeakSecond(0))
        .add(scaled(now), limit.countsBytes() ? bytes : 1);
  }

  /** Returns the time on a clock on which the period of the limit takes one second. */
  private long scaled(long now) {
    return (long) ((now - startNanos) / seconds);
  }

  /** Returns the share of the limit that its last period has used. */
  double lastShare(long now) {
    return (double) used(each -> each.lastSecond(scaled(now))) / count;
  }

  Peaks peaks(long now) {
    long time = scaled(now);
    String unit = limit.countsBytes() ? "bytes" : "messages";
    if (!period.equals(Duration.ofSeconds(1))) {
      long used = used(each -> each.lastSecond(time));
      return new Peaks(unit, used, used / seconds, count, period);
    }
    double average =
        partitions.values().stream()
            .mapToDouble(each -> each.reading(time).average())
            .max()
            .orElse(0);
    return new Peaks(unit, used(each -> each.reading(time).peak()), average, count, period);
  }

  /**
   * The measured period is a little longer than that of the limit, so it can include the first
   * messages of the next one. Only a large payload really exceeds its limit.
   */
  private long used(ToLongFunction<PeakSecond> amount) {
    long most = partitions.values().stream().mapToLong(amount).max().orElse(0);
    return limit.countsBytes() ? most : Math.min(most, count);
  }
}
