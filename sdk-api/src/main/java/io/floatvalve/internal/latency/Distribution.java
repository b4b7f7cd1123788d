package io.floatvalve.internal.latency;

import io.floatvalve.internal.latency.PackedCounts.Reader;
import io.floatvalve.internal.latency.PackedCounts.Writer;
import org.HdrHistogram.Histogram;

/**
 * The latencies of one stage. It gives the same results as a {@link Histogram}, but calculates them
 * on {@link PackedCounts}. Health checks keep and compare the latencies of each second, and a
 * {@code Histogram} takes 10 kB or more even for one value. Immutable.
 */
public final class Distribution {
  public static final Distribution EMPTY = new Distribution(new Writer(0));

  private final byte[] packed;
  private final long count;
  private final int lastBucket;

  Distribution(Writer counts) {
    packed = counts.toBytes();
    count = counts.total();
    lastBucket = counts.lastBucket();
  }

  Distribution plus(Distribution other) {
    return count == 0 ? other : combine(other, 1);
  }

  /** Subtracts other latencies, but no more than each bucket has. */
  public Distribution without(Distribution other) {
    return other == this ? EMPTY : combine(other, -1);
  }

  /** Returns the latencies that were recorded after {@code earlier}. */
  public Distribution since(Distribution earlier) {
    Distribution rest = without(earlier);
    if (rest.count != count - earlier.count) {
      throw new IllegalArgumentException(
          "earlier must be a previous result of latency() of the same publisher or consumer");
    }
    return rest;
  }

  private Distribution combine(Distribution other, int sign) {
    if (other.count == 0) {
      return this;
    }
    var own = new Reader(packed);
    var others = new Reader(other.packed);
    var result = new Writer(Math.max(0, packed.length + sign * other.packed.length));
    while (own.hasBucket() || others.hasBucket()) {
      int bucket = Math.min(own.bucket(), others.bucket());
      result.add(bucket, own.take(bucket) + sign * others.take(bucket));
    }
    return new Distribution(result);
  }

  public long count() {
    return count;
  }

  /** Returns the number of latencies up to the end of the bucket that contains {@code nanos}. */
  public long countUpTo(long nanos) {
    int limit = Buckets.of(nanos);
    if (limit >= lastBucket) {
      return count;
    }
    long sum = 0;
    for (var each = new Reader(packed); each.bucket() <= limit; each.advance()) {
      sum += each.count();
    }
    return sum;
  }

  /** Returns the latency at a percentile from 0 to 100, or 0 if there are no latencies. */
  public long nanosAt(double percentile) {
    if (count == 0) {
      return 0;
    }
    // Without nextDown, a rounding error could raise a whole rank to the next one.
    int bucket = bucketOfRank((long) Math.ceil(Math.nextDown(percentile) * count / 100));
    return percentile == 0 ? Buckets.lowestNanos(bucket) : Buckets.highestNanos(bucket);
  }

  private int bucketOfRank(long rank) {
    if (rank >= count) {
      return lastBucket;
    }
    var each = new Reader(packed);
    for (long left = rank; left > each.count(); each.advance()) {
      left -= each.count();
    }
    return each.bucket();
  }

  public double sumNanos() {
    double sum = 0;
    for (var each = new Reader(packed); each.hasBucket(); each.advance()) {
      sum += (double) Buckets.middleNanos(each.bucket()) * each.count();
    }
    return sum;
  }

  /** Returns a new histogram of the latencies in nanoseconds. */
  public Histogram histogram() {
    return addTo(Buckets.newHistogram(nanosAt(100)));
  }

  /** Adds the latencies to a result of {@link #histogram}, and returns it. */
  public Histogram addTo(Histogram histogram) {
    for (var each = new Reader(packed); each.hasBucket(); each.advance()) {
      histogram.recordValueWithCount(Buckets.middleNanos(each.bucket()), each.count());
    }
    return histogram;
  }
}
