package io.floatvalve.cli.internal.series;

import org.HdrHistogram.Histogram;

/** The number of some latencies, their sum, the sum of their squares, and their maximum, in ms. */
public record Totals(double count, double sum, double squares, double max) {
  public static final Totals NONE = new Totals(0, 0, 0, 0);

  /** The sums need a pass through the histogram, so they are optional. */
  static Totals of(Interval interval, boolean withSums) {
    Histogram values = interval.values();
    double millisPerValue = interval.nanosPerValue() / 1e6;
    double sum = 0;
    double squares = 0;
    if (withSums) {
      long max = values.getMaxValue();
      for (long at = values.getMinValue();
          at >= 0 && at <= max;
          at = values.nextNonEquivalentValue(at)) {
        long count = values.getCountAtValue(at);
        if (count > 0) {
          double millis = values.medianEquivalentValue(at) * millisPerValue;
          sum += count * millis;
          squares += count * millis * millis;
        }
      }
    }
    return new Totals(
        (double) values.getTotalCount(), sum, squares, values.getMaxValue() * millisPerValue);
  }

  public Totals plus(Totals other) {
    return new Totals(
        count + other.count, sum + other.sum, squares + other.squares, Math.max(max, other.max));
  }

  public Totals times(double share) {
    return new Totals(share * count, share * sum, share * squares, max);
  }

  /** Returns NaN if there are no latencies. */
  public double mean() {
    return sum / count;
  }

  public double deviation() {
    return Math.sqrt(Math.max(0, squares / count - mean() * mean()));
  }
}
