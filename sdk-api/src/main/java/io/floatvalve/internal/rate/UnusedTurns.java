package io.floatvalve.internal.rate;

import java.time.Duration;

/**
 * Keeps the turns of a rate limit that nobody has used, so that a batch can make up for them. They
 * lie in the past, so a batch that takes them delays nobody who shares the limit.
 *
 * <p>Such a batch is a burst. So this class also counts what all users have started in the last
 * period, and for one period after a burst, batches wait until that count has space for them.
 * Thread-safe.
 */
final class UnusedTurns {
  private final long count;
  private final long periodNanos;
  private final long startNanos;
  private final PeakSecond started = new PeakSecond(0);
  private long reservedUntilNanos;
  private long unusedNanos;
  private long burstEndsNanos; // when the last burst leaves the period

  UnusedTurns(long count, Duration period, long now) {
    this.count = count;
    this.periodNanos = period.toNanos();
    this.startNanos = now;
    this.reservedUntilNanos = now;
    this.burstEndsNanos = now;
  }

  /** Must be called when somebody reserves an ordinary turn for these messages or bytes. */
  synchronized void reserve(long amount, long now) {
    collect(now);
    reservedUntilNanos += nanosOf(amount);
  }

  /** Must be called when a turn has passed before its message could start. */
  synchronized void giveBack(long amount) {
    unusedNanos = Math.min(periodNanos, unusedNanos + nanosOf(amount));
  }

  /**
   * Takes an unused turn if there is one.
   *
   * @param missedNanos for how long the batch has missed turns. Older ones expire
   */
  synchronized boolean take(long amount, long missedNanos, long now) {
    collect(now);
    long left = Math.min(unusedNanos, missedNanos) - nanosOf(amount);
    if (left >= 0) {
      unusedNanos = left;
      burstEndsNanos = now + periodNanos;
    }
    return left >= 0;
  }

  private void collect(long now) {
    if (now - reservedUntilNanos > 0) {
      unusedNanos = Math.min(periodNanos, unusedNanos + now - reservedUntilNanos);
      reservedUntilNanos = now;
    }
  }

  private long nanosOf(long amount) {
    return (long) ((double) periodNanos * amount / count);
  }

  /** Counts messages or bytes that start. A burst is a batch that has taken unused turns. */
  synchronized void countStart(long amount, boolean isBurst, long now) {
    started.add(scaled(now), amount);
    burstEndsNanos = isBurst ? now + periodNanos : burstEndsNanos;
  }

  /** Returns how long a batch of this amount must wait for space in the last period. */
  synchronized long nanosUntilSpace(long amount, long now) {
    if (burstEndsNanos - now <= 0) {
      return 0;
    }
    double wait = periodNanos / 1e9 * started.nanosUntilAtMost(scaled(now), count - amount);
    return Math.min((long) Math.ceil(wait), burstEndsNanos - now);
  }

  /** Returns the time on a clock on which the period takes one second. */
  private long scaled(long now) {
    return (long) ((now - startNanos) / (periodNanos / 1e9));
  }
}
