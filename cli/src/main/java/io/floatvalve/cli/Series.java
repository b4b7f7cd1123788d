package io.floatvalve.cli;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.zip.DataFormatException;
import org.HdrHistogram.Histogram;

/**
 * The sum of all intervals with one tag, in total and by period of time.
 *
 * <p>Its memory does not depend on the length of a log. When there are too many periods, each two
 * are joined. Only the current period has a whole histogram; the others are compressed.
 */
final class Series {
  private static final int MAX_PERIODS = 240;
  private static final int PERIOD_DIGITS = 2;

  /** The latencies of a period in milliseconds. */
  record Sample(double start, double end, double p50, double p99, double max) {}

  record Rate(double time, double perSecond) {}

  private final double nanosPerValue;
  private final double origin;
  private final Histogram total;
  private final Histogram current; // not yet in `total` or in its period
  private NavigableMap<Long, Period> periods = new TreeMap<>();
  private long currentIndex;
  private double width;
  private double start;
  private double end;

  /** Creates an empty series with the precision and the length of its first interval. */
  Series(Interval first) {
    nanosPerValue = first.nanosPerValue();
    origin = first.start();
    start = origin;
    end = origin;
    width = Math.max(0.001, first.end() - origin);
    total = new Histogram(first.values());
    total.setAutoResize(true);
    current = total.copy();
    current.setAutoResize(true);
  }

  void add(Interval interval) {
    if (interval.nanosPerValue() != nanosPerValue) {
      throw new IllegalArgumentException("a tag has histograms of both integers and doubles");
    }
    start = Math.min(start, interval.start());
    end = Math.max(end, interval.end());
    while (end - start > MAX_PERIODS * width) {
      joinPeriods();
    }
    long index = index((interval.start() + interval.end()) / 2);
    if (index != currentIndex) {
      flush();
      currentIndex = index;
    }
    current.add(interval.values());
    period(index).cover(interval.start(), interval.end());
    spreadCount(interval);
  }

  /** The intervals of several processes begin at different times, so they overlap periods. */
  private void spreadCount(Interval interval) {
    double rate =
        interval.values().getTotalCount() / Math.max(0.001, interval.end() - interval.start());
    for (long i = index(interval.start()); i <= index(interval.end()); i++) {
      period(i).count += rate * overlap(i, interval.start(), interval.end());
    }
  }

  private double overlap(long index, double from, double to) {
    return Math.max(
        0, Math.min(to - origin, (index + 1) * width) - Math.max(from - origin, index * width));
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
      period(currentIndex).add(current);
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

  long count() {
    return total.getTotalCount() + current.getTotalCount();
  }

  double millisAt(double percentile) {
    flush();
    return millis(total, percentile);
  }

  private double millis(Histogram values, double percentile) {
    return values.getValueAtPercentile(percentile) * nanosPerValue / 1e6;
  }

  double periodSeconds() {
    return width;
  }

  /** Returns the periods that have latencies. */
  List<Sample> samples() {
    flush();
    List<Sample> samples = new ArrayList<>();
    for (Period period : periods.values()) {
      Histogram values = period.values();
      if (values.getTotalCount() > 0) {
        samples.add(
            new Sample(
                period.start,
                period.end,
                millis(values, 50),
                millis(values, 99),
                millis(values, 100)));
      }
    }
    return samples;
  }

  /** Returns the messages per second of each period of which the log covers at least half. */
  List<Rate> rates() {
    List<Rate> rates = new ArrayList<>();
    for (long i = index(start); i <= index(end); i++) {
      double seconds = overlap(i, start, end);
      if (seconds >= width / 2) {
        rates.add(new Rate(origin + (i + 0.5) * width, period(i).count / seconds));
      }
    }
    return rates;
  }

  private static final class Period {
    private byte[] compressed = {};
    private double count;
    private double start = Double.POSITIVE_INFINITY;
    private double end = Double.NEGATIVE_INFINITY;

    void cover(double from, double to) {
      start = Math.min(start, from);
      end = Math.max(end, to);
    }

    Period join(Period other) {
      add(other.values());
      cover(other.start, other.end);
      count += other.count;
      return this;
    }

    void add(Histogram added) {
      Histogram sum = values();
      sum.setAutoResize(true);
      sum.add(added);
      ByteBuffer buffer = ByteBuffer.allocate(sum.getNeededByteBufferCapacity());
      int length = sum.encodeIntoCompressedByteBuffer(buffer, 1);
      compressed = Arrays.copyOf(buffer.array(), length);
    }

    Histogram values() {
      try {
        return compressed.length == 0
            ? new Histogram(PERIOD_DIGITS)
            : Histogram.decodeFromCompressedByteBuffer(ByteBuffer.wrap(compressed), 0);
      } catch (DataFormatException e) {
        throw new IllegalStateException(e);
      }
    }
  }
}
