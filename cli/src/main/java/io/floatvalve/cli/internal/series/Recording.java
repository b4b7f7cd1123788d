package io.floatvalve.cli.internal.series;

import io.floatvalve.cli.internal.common.Html;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * All latencies of one run, from any number of logs, as one {@link Series} for each tag. The
 * charts, the tables and the diagnosis read from it.
 *
 * <p>A run may have up to 2,000 tags, and as many again for failures. A chart over time has up to
 * about 240 points, and fewer if there are many tags. Each adds up the histograms of its intervals,
 * so no peak is lost, but its percentiles have only two digits. With {@code --compare}, each run is
 * drawn from its own start.
 */
public final class Recording {
  static final int MAX_SERIES = 2000;
  private static final int MIN_PERIODS = 24;
  private static final int MAX_PERIODS = 240;

  /** Limits the memory, and the size of the page. */
  private static final int MAX_PERIODS_OF_ALL = 4800;

  /** Limits the timelines of the single logs to 32 MiB. */
  private static final int MAX_STEPS_OF_LOGS = 1 << 21;

  private static final int MIN_STEPS_OF_A_LOG = 8;

  private final NavigableMap<SeriesName, Series> series = new TreeMap<>();
  private final List<LogHistory> logs = new ArrayList<>();
  private final FindingPeriods findings = new FindingPeriods();
  private Span span = Span.NEVER;

  private final Map<String, SeriesName> namesByTag = new HashMap<>();
  private int subsets;
  private int timelinesOfLogs;
  private int stepsOfALog = Timeline.MAX_STEPS;

  public void add(Interval interval) {
    add(interval, null);
  }

  /** Also keeps what is needed to compare the process of this log with the others. */
  public void add(Interval interval, @Nullable LogHistory log) {
    span = span.including(interval.span());
    if (interval.values().getTotalCount() == 0) {
      return;
    }
    SeriesName name = namesByTag.computeIfAbsent(interval.tag(), SeriesName::of);
    Series known = series.get(name);
    Totals totals = Totals.of(interval, name.isWork());
    (known == null ? addSeries(name, interval) : known).add(interval, totals);
    if (log != null && log.add(name, interval.span(), totals, stepsOfALog)) {
      timelinesOfLogs++;
      if (timelinesOfLogs > MAX_STEPS_OF_LOGS / stepsOfALog && stepsOfALog > MIN_STEPS_OF_A_LOG) {
        stepsOfALog /= 2;
        logs.forEach(each -> each.limitSteps(stepsOfALog));
      }
    }
  }

  private Series addSeries(SeriesName name, Interval first) {
    // Subsets count separately, so that failures cannot make a log too large to report.
    if ((name.isSubset() ? subsets : series.size() - subsets) == MAX_SERIES) {
      throw new IllegalArgumentException(
          "there are more than %s tags. Select some publishers and consumers with --tag"
              .formatted(Html.count(MAX_SERIES)));
    }
    subsets += name.isSubset() ? 1 : 0;
    series.put(name, new Series(first));
    int periods = Math.max(MIN_PERIODS, Math.min(MAX_PERIODS, MAX_PERIODS_OF_ALL / series.size()));
    series.values().forEach(each -> each.limitPeriods(periods));
    return get(name);
  }

  /** Returns the history to which the reader of another file adds its intervals. */
  public LogHistory newLog(Path file) {
    LogHistory log = new LogHistory(file);
    logs.add(log);
    return log;
  }

  public void addFinding(LoggedFinding finding, Span time, LogHistory log) {
    findings.add(finding, log, time);
    log.addFinding(time);
  }

  /** Makes the run last at least until this time, even without latencies. */
  public void extendTo(double end) {
    span = new Span(span.start(), Math.max(span.end(), end));
  }

  public FindingPeriods findings() {
    return findings;
  }

  /** Names some findings of this time, or returns an empty text. */
  public String describeFindings(Span time) {
    return String.join(
        ", ",
        findings.all().stream()
            .filter(each -> each.span().overlaps(time))
            .map(each -> each.finding().label())
            .distinct()
            .sorted()
            .limit(10)
            .toList());
  }

  public List<LogHistory> logs() {
    return logs;
  }

  /** Returns an empty timeline if there is no such series. */
  public Timeline timeline(SeriesName name) {
    return has(name) ? get(name).timeline() : Timeline.EMPTY;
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
