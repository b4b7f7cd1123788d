package io.floatvalve.cli.internal.series;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Collects the times of findings while logs are read. If there are too many, it keeps the longest,
 * so that its memory does not depend on the length of the logs.
 */
public final class FindingPeriods {
  /** A log looks for findings every 2 seconds, and a lasting one can be missing once or twice. */
  public static final double MAX_BREAK_SECONDS = 5;

  private static final int MAX_PERIODS = 100_000;

  public record Period(LoggedFinding finding, LogHistory log, Span span) {}

  private final List<Period> periods = new ArrayList<>();
  private final Map<LoggedFinding, Period> latest = new HashMap<>();
  private boolean complete = true;

  void add(LoggedFinding finding, LogHistory log, Span span) {
    Period last = latest.get(finding);
    if (last == null) {
      latest.put(finding, new Period(finding, log, span));
    } else if (last.log.equals(log) && last.span.widenedBy(MAX_BREAK_SECONDS).overlaps(span)) {
      latest.put(finding, new Period(last.finding, log, last.span.including(span)));
    } else {
      periods.add(last);
      latest.put(finding, new Period(last.finding, log, span));
    }
    if (periods.size() + latest.size() > MAX_PERIODS) {
      all().sort(Comparator.comparingDouble(each -> -each.span.seconds()));
      periods.subList(MAX_PERIODS / 2, periods.size()).clear();
      complete = false;
    }
  }

  public List<Period> all() {
    periods.addAll(latest.values());
    latest.clear();
    return periods;
  }

  public boolean isComplete() {
    return complete;
  }
}
