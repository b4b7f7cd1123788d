package io.floatvalve.cli.internal.series;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import org.HdrHistogram.Histogram;

/**
 * The sum of all intervals with one tag, in total and by period of time.
 *
 * <p>Its memory does not depend on the length of a log. When there are too many periods, each two
 * are joined. Only the current period has a whole histogram; the others are encoded.
 *
 * <p>The percentiles of the whole series equal those of {@code HistogramLogProcessor}, except that
 * values of a {@code DoubleHistogram} are rounded to three digits.
 */
public final class Series {
  private static final int PERIOD_DIGITS = 2;

  /** The latencies of a period in milliseconds. */
  public record Sample(
      Span span, long count, double p50, double p90, double p99, double p999, double max) {}

  public record Rate(Span span, double perSecond) {}

  private final double nanosPerValue;
  private final double origin;
  private final Histogram total;
  private final Histogram current; // not yet in `total` or in its period
  private final Timeline timeline;
  private NavigableMap<Long, Period> periods = new TreeMap<>();
  private int maxPeriods = Integer.MAX_VALUE;
  private long currentIndex;
  private double width;
  private Span span;

  /** Creates an empty series with the precision and the length of its first interval. */
  Series(Interval first) {
    nanosPerValue = first.nanosPerValue();
    origin = first.span().start();
    span = new Span(origin, origin);
    width = Math.max(0.001, first.span().seconds());
    total = emptyLike(first.values());
    current = emptyLike(first.values());
    timeline = new Timeline(SeriesName.of(first.tag()).isWork(), Timeline.MAX_STEPS);
  }

  /** The histograms of a log have the range of its slowest tag, which most tags do not need. */
  private static Histogram emptyLike(Histogram values) {
    long lowest = values.getLowestDiscernibleValue();
    Histogram empty = new Histogram(lowest, 2 * lowest, values.getNumberOfSignificantValueDigits());
    empty.setAutoResize(true);
    return empty;
  }

  /** Joins periods, now and later, so that there are about this many at most. */
  void limitPeriods(int max) {
    maxPeriods = max;
    while (span.seconds() > maxPeriods * width) {
      joinPeriods();
    }
  }

  void add(Interval interval, Totals totals) {
    if (interval.nanosPerValue() != nanosPerValue) {
      throw new IllegalArgumentException(
          "the tag '%s' has histograms of both integers and doubles. Report them separately"
              .formatted(interval.tag()));
    }
    Span added = interval.span();
    span = span.including(added);
    limitPeriods(maxPeriods);
    long index = index((added.start() + added.end()) / 2);
    if (index != currentIndex) {
      flush();
      currentIndex = index;
    }
    current.add(interval.values());
    period(index).cover(added);
    spreadCount(added, interval.values().getTotalCount());
    timeline.add(added, totals);
  }

  /** The intervals of several processes begin at different times, so they overlap periods. */
  private void spreadCount(Span interval, long count) {
    double rate = count / Math.max(0.001, interval.seconds());
    for (long i = index(interval.start()); i <= index(interval.end()); i++) {
      period(i).count += rate * overlap(i, interval);
    }
  }

  private double overlap(long index, Span other) {
    double from = Math.max(other.start() - origin, index * width);
    return Math.max(0, Math.min(other.end() - origin, (index + 1) * width) - from);
  }

  private long index(double time) {
    return (long) Math.floor((time - origin) / width);
  }

  private Period period(long index) {
    return periods.computeIfAbsent(index, unused -> new Period());
  }

  private void flush() {
    if (current.getTotalCount() > 0) {
      total.add(current);
      period(currentIndex).add(current, current.getMaxValue());
      current.reset();
    }
  }

  private void joinPeriods() {
    flush();
    NavigableMap<Long, Period> joined = new TreeMap<>();
    periods.forEach((index, period) -> joined.merge(index >> 1, period, Period::join));
    periods = joined;
    width *= 2;
  }

  public long count() {
    return total.getTotalCount() + current.getTotalCount();
  }

  public double millisAt(double percentile) {
    flush();
    return millis(total, percentile);
  }

  private double millis(Histogram values, double percentile) {
    return values.getValueAtPercentile(percentile) * nanosPerValue / 1e6;
  }

  public double periodSeconds() {
    return width;
  }

  Timeline timeline() {
    return timeline;
  }

  /** Returns the latencies of the whole series. */
  public Sample total() {
    flush();
    return sample(span, total, millis(total, 100));
  }

  /** A period has fewer digits than the total, which must not raise a value above its maximum. */
  private Sample sample(Span time, Histogram values, double max) {
    DoubleUnaryOperator at = percentile -> Math.min(max, millis(values, percentile));
    return new Sample(
        time,
        values.getTotalCount(),
        at.applyAsDouble(50),
        at.applyAsDouble(90),
        at.applyAsDouble(99),
        at.applyAsDouble(99.9),
        max);
  }

  /** Returns the periods that have latencies. */
  public List<Sample> samples() {
    flush();
    List<Sample> samples = new ArrayList<>();
    for (Period period : periods.values()) {
      Histogram values = period.values();
      if (values.getTotalCount() > 0) {
        samples.add(sample(period.span, values, period.max * nanosPerValue / 1e6));
      }
    }
    return samples;
  }

  /** Returns the messages per second of each period of which the log covers at least half. */
  public List<Rate> rates() {
    List<Rate> rates = new ArrayList<>();
    for (long i = index(span.start()); i <= index(span.end()); i++) {
      double seconds = overlap(i, span);
      if (seconds >= width / 2) {
        rates.add(
            new Rate(
                new Span(origin + i * width, origin + (i + 1) * width), period(i).count / seconds));
      }
    }
    return rates;
  }

  private static final class Period {
    private byte[] encoded = {};
    private long max;
    private double count;
    private Span span = Span.NEVER;

    void cover(Span added) {
      span = span.including(added);
    }

    Period join(Period other) {
      add(other.values(), other.max);
      cover(other.span);
      count += other.count;
      return this;
    }

    void add(Histogram added, long addedMax) {
      max = Math.max(max, addedMax);
      Histogram sum = values();
      sum.setAutoResize(true);
      sum.add(added);
      ByteBuffer buffer = ByteBuffer.allocate(sum.getNeededByteBufferCapacity());
      int length = sum.encodeIntoByteBuffer(buffer);
      encoded = Arrays.copyOf(buffer.array(), length);
    }

    Histogram values() {
      return encoded.length == 0
          ? new Histogram(PERIOD_DIGITS)
          : Histogram.decodeFromByteBuffer(ByteBuffer.wrap(encoded), 0);
    }
  }
}
