package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * What the times in one file say about the process that wrote it. A timer ends each interval, so an
 * interval that is too long shows a pause. A file that begins some time after the end of all
 * earlier ones shows a restart.
 */
public final class LogHistory {
  private static final int MAX_ENTRIES = 1000;
  private static final double WARM_UP_SECONDS = 22; // two default intervals

  private record Pause(Span interval, double seconds) {}

  private final Set<String> tags = new HashSet<>();
  private final List<Pause> pauses = new ArrayList<>();
  private Span span = Span.NEVER;
  private Span last = Span.NEVER;
  private double usualSeconds = Double.NaN;

  LogHistory() {}

  public void add(String tag, Span interval) {
    if (tags.size() < MAX_ENTRIES) {
      tags.add(tag);
    }
    if (interval.equals(last)) {
      return;
    }
    double late = interval.seconds() - usualSeconds;
    if (late >= 1 && pauses.size() < MAX_ENTRIES) {
      pauses.add(new Pause(interval, late));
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

  /** Returns whether a time is short, and contains the first latencies of this file. */
  boolean beginsWith(SeriesName name, Span time) {
    return tags.contains(name.tag())
        && time.start() < span.start() + 1
        && time.end() > span.start()
        && time.end() < span.start() + WARM_UP_SECONDS;
  }

  /** Returns the pauses and restarts of the processes that have logged a series. */
  static List<Incident> interruptions(Recording run, SeriesName name) {
    List<LogHistory> logs =
        run.logs().stream()
            .filter(log -> log.tags.contains(name.tag()))
            .sorted(Comparator.comparingDouble(log -> log.span.start()))
            .toList();
    List<Incident> found = new ArrayList<>();
    Span logged = Span.NEVER;
    for (LogHistory log : logs) {
      Span gap = new Span(/* start= */ logged.end(), /* end= */ log.span.start());
      if (logged.seconds() > 0 && gap.seconds() >= 1 && name.is(Stage.HANDLER)) {
        String text =
            "The process of %s was probably restarted %s: one log ends, and a new one begins."
                .formatted(name.source(), gap.between());
        found.add(new Incident(Incident.Kind.RESTART, name, gap, text));
      }
      for (Pause pause : log.pauses) {
        String text =
            "The process of %s was probably paused %s: even its log was written %s ms late."
                .formatted(
                    name.source(), pause.interval.between(), Html.millis(1e3 * pause.seconds));
        // The pause can have begun before the log was due, but only the rest of it is certain.
        Span certain = new Span(pause.interval.end() - pause.seconds, pause.interval.end());
        found.add(new Incident(Incident.Kind.PAUSE, name, certain, text));
      }
      logged = logged.including(log.span);
    }
    return found;
  }
}
