package io.floatvalve.cli.internal.series;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * All latencies of one run, from any number of logs, as one {@link Series} for each tag. The
 * charts, the tables and the diagnosis read from it.
 */
public final class Recording {
  private static final int MAX_SERIES = 200;
  private static final int MAX_PERIODS = 240;

  /** Limits the memory, and the size of the page. */
  private static final int MAX_PERIODS_OF_ALL = 4800;

  private static final Timeline EMPTY = new Timeline(false);

  private final NavigableMap<SeriesName, Series> series = new TreeMap<>();
  private final List<LogHistory> logs = new ArrayList<>();
  private Span span = Span.NEVER;

  public void add(Interval interval) {
    span = span.including(interval.span());
    if (interval.values().getTotalCount() == 0) {
      return;
    }
    SeriesName name = SeriesName.of(interval.tag());
    if (!has(name)) {
      // Subsets count separately, so that failures cannot make a log too large to report.
      if (names().stream().filter(each -> each.isSubset() == name.isSubset()).count()
          == MAX_SERIES) {
        throw new IllegalArgumentException(
            "there are more than " + MAX_SERIES + " tags. Select some with --tag");
      }
      series.put(name, new Series(interval));
      int periods = Math.min(MAX_PERIODS, MAX_PERIODS_OF_ALL / series.size());
      series.values().forEach(each -> each.limitPeriods(periods));
    }
    get(name).add(interval);
  }

  /** Returns the history to which the reader of another file adds its intervals. */
  public LogHistory newLog() {
    LogHistory log = new LogHistory();
    logs.add(log);
    return log;
  }

  List<LogHistory> logs() {
    return logs;
  }

  /** Returns an empty timeline if there is no such series. */
  Timeline timeline(SeriesName name) {
    return has(name) ? get(name).timeline() : EMPTY;
  }

  public Set<SeriesName> names() {
    return series.keySet();
  }

  public boolean has(SeriesName name) {
    return series.containsKey(name);
  }

  public Series get(SeriesName name) {
    return Objects.requireNonNull(series.get(name));
  }

  public Span span() {
    return span;
  }
}
