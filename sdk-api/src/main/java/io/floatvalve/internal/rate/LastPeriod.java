package io.floatvalve.internal.rate;

import java.time.Duration;

/**
 * Counts what all users of a rate limit have started in its last period. A batch may take turns
 * early only while this count stays within the limit.
 *
 * <p>Publishers and other consumers reserve one turn at a time, so batches could crowd them out.
 * Their messages therefore count twice, which leaves them space to speed up. For example, if they
 * have used 30 of 100 turns in the last second, batches take turns early only up to 40.
 * Thread-safe.
 */
final class LastPeriod {
  private final double seconds;
  private final long startNanos;
  private final PeakSecond started = new PeakSecond(0);

  LastPeriod(Duration period, long now) {
    this.seconds = period.toNanos() / 1e9;
    this.startNanos = now;
  }

  synchronized void add(long amount, boolean ofBatches, long now) {
    started.add(scaled(now), ofBatches ? amount : 2 * amount);
  }

  /** Returns how long it takes until the count has fallen to this amount; 0 if it has. */
  synchronized long nanosUntilAtMost(long amount, long now) {
    return (long) Math.ceil(seconds * started.nanosUntilAtMost(scaled(now), amount));
  }

  /** Returns the time on a clock on which the period takes one second. */
  private long scaled(long now) {
    return (long) ((now - startNanos) / seconds);
  }
}
