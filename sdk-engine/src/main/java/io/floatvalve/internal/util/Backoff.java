package io.floatvalve.internal.util;

import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** Calculates the delays between attempts, with exponential back-off and jitter. */
public final class Backoff {
  private static final long FIRST_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long MAX_NANOS = TimeUnit.SECONDS.toNanos(2);

  private Backoff() {}

  /**
   * Returns the delay before an attempt to connect, in nanoseconds. It is up to 20 ms before the
   * first attempt. Then it doubles from 100 ms to 2 s, and is randomly shortened by up to half. So
   * the clients of a restarted broker do not all connect at the same moment.
   *
   * @param attempt the number of the attempt, from 0
   */
  public static long nanos(int attempt) {
    return nanos(attempt, ThreadLocalRandom.current().nextDouble());
  }

  static long nanos(int attempt, double jitter) {
    return attempt <= 0
        ? (long) (FIRST_NANOS * jitter)
        : nanos(STEP_NANOS, MAX_NANOS, attempt, jitter);
  }

  /**
   * Returns a delay that doubles with each attempt up to {@code max}.
   *
   * @param first the delay before the first attempt, in nanoseconds
   * @param max the longest delay, in nanoseconds
   * @param attempt the number of the attempt, from 1
   * @param jitter by how much the delay is shortened: from 0 (not at all) to 1 (by half)
   */
  public static long nanos(long first, long max, int attempt, double jitter) {
    double full = Math.min((double) max, first * Math.pow(2, attempt - 1));
    return (long) (full * (1 - jitter / 2));
  }
}
