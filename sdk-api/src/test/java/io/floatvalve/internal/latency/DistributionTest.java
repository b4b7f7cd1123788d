package io.floatvalve.internal.latency;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.Duration;
import java.util.Random;
import java.util.stream.IntStream;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

final class DistributionTest {
  private static final long THIRTY_DAYS = Duration.ofDays(30).toNanos();

  private record Both(Distribution own, Histogram reference) {}

  static IntStream seeds() {
    return IntStream.range(0, 50);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyResult_equalsThatOfHdrHistogram(int seed) {
    var random = new Random(seed);
    Both first = randomLatencies(random);
    Both second = randomLatencies(random);
    Distribution sum = first.own.plus(second.own);
    Histogram expectedSum = first.reference.copy();
    expectedSum.add(second.reference);

    assertThat(second.own.addTo(first.own.histogram())).isEqualTo(expectedSum);
    assertSame(first.own, first.reference, random);
    assertSame(sum, expectedSum, random);
    assertSame(sum.since(first.own), second.reference, random);
    assertSame(sum.since(sum), emptyHistogram(), random);
    assertSame(first.own.without(sum), emptyHistogram(), random);
    assertSame(first.own.without(second.own), without(first.reference, second.reference), random);
    assertThatIllegalArgumentException().isThrownBy(() -> first.own.since(sum));
  }

  /** The values are dense or sparse, and their counts need one byte or many. */
  private static Both randomLatencies(Random random) {
    Distribution own = Distribution.EMPTY;
    Histogram reference = emptyHistogram();
    long values = upTo(1_000, random);
    long highest = random.nextBoolean() ? THIRTY_DAYS : 1_000_000;
    long highestCount = random.nextBoolean() ? 1 : 1L << 36;
    for (long i = 0; i < values; i++) {
      long nanos = upTo(highest, random);
      long count = upTo(highestCount, random);
      var single = new PackedCounts.Writer(0);
      single.add(Buckets.of(nanos), count);
      own = own.plus(new Distribution(single));
      reference.recordValueWithCount(nanos, count);
    }
    return new Both(own, reference);
  }

  private static long upTo(long highest, Random random) {
    return (long) Math.pow((double) highest, random.nextDouble());
  }

  private static Histogram emptyHistogram() {
    return new Histogram(1_000, THIRTY_DAYS, 2);
  }

  private static Histogram without(Histogram all, Histogram some) {
    Histogram rest = emptyHistogram();
    for (var each : all.recordedValues()) {
      long nanos = each.getValueIteratedTo();
      long count = all.getCountAtValue(nanos) - some.getCountAtValue(nanos);
      if (count > 0) {
        rest.recordValueWithCount(nanos, count);
      }
    }
    return rest;
  }

  private static void assertSame(Distribution own, Histogram reference, Random random) {
    assertThat(own.histogram()).isEqualTo(reference);
    assertThat(own.count()).isEqualTo(reference.getTotalCount());
    assertThat(own.sumNanos() / Math.max(1, own.count())).isEqualTo(reference.getMean());
    for (double percentile : new double[] {0, 50, 99, 99.9, 100, random.nextDouble(100)}) {
      assertThat(own.nanosAt(percentile))
          .as("percentile %s", percentile)
          .isEqualTo(reference.getValueAtPercentile(percentile));
    }
    for (long nanos :
        new long[] {0, own.nanosAt(50), own.nanosAt(100), upTo(THIRTY_DAYS, random)}) {
      assertThat(own.countUpTo(nanos))
          .as("up to %s ns", nanos)
          .isEqualTo(reference.getCountBetweenValues(0, nanos));
    }
  }
}
