package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.series.SeriesName.Subset;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What one file says about the process that wrote it: its calls, confirms and failures, and its
 * pauses. A timer ends each interval, so an interval that is too long shows a pause.
 */
public final class LogHistory {
  private static final int MAX_PAUSES = 1000;
  private static final int MAX_TAGS = 2 * Recording.MAX_SERIES;

  private final Path file;
  private final Map<SeriesName, Timeline> timelines = new HashMap<>();
  private final Set<String> tags = new HashSet<>();
  private final List<Span> pauses = new ArrayList<>();
  private Span span = Span.NEVER;
  private Span ofFindings = Span.NEVER;
  private Span last = Span.NEVER;
  private double usualSeconds = Double.NaN;

  private String process = "";

  LogHistory(Path file) {
    this.file = file;
  }

  public void setProcess(String name) {
    process = name;
  }

  public void add(String tag, Span interval) {
    if (tags.size() < MAX_TAGS) {
      tags.add(tag);
    }
    if (interval.equals(last)) {
      return;
    }
    double late = interval.seconds() - usualSeconds;
    if (late >= 1 && pauses.size() < MAX_PAUSES) {
      // The pause can have begun before the log was due, but only the rest of it is certain.
      pauses.add(new Span(interval.end() - late, interval.end()));
    }
    // A timer that catches up writes tiny intervals, which must not become the usual length.
    boolean repeats =
        Math.abs(interval.seconds() / last.seconds() - 1) < 0.1 && interval.seconds() > 0.09;
    if (repeats || Double.isNaN(usualSeconds)) {
      usualSeconds = interval.seconds();
    }
    last = interval;
    span = span.including(interval);
  }

  /** Returns whether that needed a new timeline. */
  boolean add(SeriesName name, Span interval, Totals totals, int steps) {
    int before = timelines.size();
    if (name.isWork()
        || name.is(Stage.PUBLISH)
        || name.is(Subset.FAILED_CALLS)
        || name.is(Subset.OUTAGE_FAILURES)
        || name.is(Subset.DECODING_FAILURES)
        || name.is(Subset.UNCONFIRMED_MESSAGES)
        || name.is(Subset.RETURNED_MESSAGES)) {
      timelines
          .computeIfAbsent(name, any -> new Timeline(name.isWork(), steps))
          .add(interval, totals);
    }
    return timelines.size() > before;
  }

  void limitSteps(int steps) {
    timelines.values().forEach(each -> each.limitSteps(steps));
  }

  public Timeline timeline(SeriesName name) {
    return timelines.getOrDefault(name, Timeline.EMPTY);
  }

  /** This and the times are those of the whole file, whatever the options have selected. */
  public boolean has(SeriesName name) {
    return timelines.containsKey(name) || tags.contains(name.tag());
  }

  public Span span() {
    return span;
  }

  void addFinding(Span time) {
    ofFindings = ofFindings.including(time);
  }

  /** Returns the time in which the process is known to have run. */
  public Span lifetime() {
    return span.including(ofFindings);
  }

  public double intervalSeconds() {
    return usualSeconds;
  }

  public List<Span> pauses() {
    return pauses;
  }

  public Path file() {
    return file;
  }

  /** Returns an empty text if the log does not name its process. */
  public String process() {
    return process;
  }
}
