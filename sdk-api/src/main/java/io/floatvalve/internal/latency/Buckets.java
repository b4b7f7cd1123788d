package io.floatvalve.internal.latency;

import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * Numbers the buckets of latencies as an HdrHistogram with two significant digits does. The first
 * 256 buckets are 512 ns wide, and then the width doubles with each group of 128. So 1 ms is in
 * bucket 628, which begins at 999,424 ns and is 4,096 ns wide.
 */
final class Buckets {
  static final long HIGHEST_NANOS = TimeUnit.DAYS.toNanos(30);
  static final int GROUP_BITS = 7;
  static final int GROUP_SIZE = 1 << GROUP_BITS;

  private static final long LOWEST_NANOS = 1_000;
  private static final int DIGITS = 2;
  private static final int UNIT_BITS = 9;

  private Buckets() {}

  /** Returns the bucket of a latency that is not negative. */
  static int of(long nanos) {
    long units = Math.min(nanos, HIGHEST_NANOS) >> UNIT_BITS;
    int doublings = Long.SIZE - Long.numberOfLeadingZeros(units >> (GROUP_BITS + 1));
    return doublings * GROUP_SIZE + (int) (units >> doublings);
  }

  static long lowestNanos(int bucket) {
    int doublings = Math.max(0, bucket / GROUP_SIZE - 1);
    long widths = bucket - (long) doublings * GROUP_SIZE;
    return widths << (doublings + UNIT_BITS);
  }

  static long middleNanos(int bucket) {
    return (lowestNanos(bucket) + lowestNanos(bucket + 1)) / 2;
  }

  static long highestNanos(int bucket) {
    return lowestNanos(bucket + 1) - 1;
  }

  /** Returns an empty histogram with these buckets, which grows if it gets higher values. */
  static Histogram newHistogram(long highestNanos) {
    var histogram = new Histogram(LOWEST_NANOS, Math.max(2 * LOWEST_NANOS, highestNanos), DIGITS);
    histogram.setAutoResize(true);
    return histogram;
  }
}
