package io.floatvalve.cli;

import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/** The series of one run, from any number of logs. */
final class Recording {
  private static final int MAX_SERIES = 200;

  private final NavigableMap<SeriesName, Series> series = new TreeMap<>();
  private double start = Double.POSITIVE_INFINITY;
  private double end = Double.NEGATIVE_INFINITY;

  void add(Interval interval) {
    start = Math.min(start, interval.start());
    end = Math.max(end, interval.end());
    if (interval.values().getTotalCount() > 0) {
      series
          .computeIfAbsent(SeriesName.of(interval.tag()), name -> new Series(interval))
          .add(interval);
    }
    if (series.size() > MAX_SERIES) {
      throw new IllegalArgumentException(
          "there are more than " + MAX_SERIES + " tags. Select some with --tag");
    }
  }

  Set<SeriesName> names() {
    return series.keySet();
  }

  boolean has(SeriesName name) {
    return series.containsKey(name);
  }

  Series get(SeriesName name) {
    return Objects.requireNonNull(series.get(name));
  }

  double start() {
    return start;
  }

  double seconds() {
    return end - start;
  }

  /** Returns false if the logs count their seconds from 0. */
  boolean hasDates() {
    return start > 1e8;
  }
}
