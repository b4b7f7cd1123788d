package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.LogHistory;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Reads from the times of the logs when a process was paused, restarted, or had just started. */
final class Interruptions {
  private static final double WARM_UP_SECONDS = 60;

  private Interruptions() {}

  /** A file that begins some time after the end of all earlier ones shows a restart. */
  static List<Incident> findIn(Recording run, Instances instances, SeriesName work) {
    List<Incident> found = new ArrayList<>();
    Span logged = Span.NEVER;
    for (LogHistory log : logsOf(run, work)) {
      Span gap = new Span(/* start= */ logged.end(), /* end= */ log.span().start());
      if (logged.seconds() > 0 && gap.seconds() >= 1 && work.is(Stage.HANDLER)) {
        found.add(new Incident(Kind.RESTART, work, gap, "one log ends, and a new one begins"));
      }
      for (Span pause : log.pauses()) {
        String measured =
            "even the log was written " + Durations.ofSeconds(pause.seconds()) + " late";
        found.add(
            new Incident(Kind.PAUSE, work, pause, measured).in(List.of(instances.nameOf(log))));
      }
      logged = logged.including(log.span());
    }
    return found;
  }

  /** Returns the first minute of each process that has joined later, in which a JVM is slow. */
  static List<Span> warmUps(Recording run, SeriesName work) {
    List<LogHistory> logs = logsOf(run, work);
    TreeSet<Double> ends =
        logs.stream().map(log -> log.span().end()).collect(Collectors.toCollection(TreeSet::new));
    return logs.stream()
        .map(log -> log.span().start())
        .filter(start -> start > logs.get(0).span().start() + WARM_UP_SECONDS / 2)
        .filter(
            start ->
                ends.subSet(start - 0.002, start + 0.002).isEmpty()) // or it is only a new file
        .map(start -> new Span(start, start + WARM_UP_SECONDS))
        .toList();
  }

  private static List<LogHistory> logsOf(Recording run, SeriesName name) {
    return run.logs().stream()
        .filter(log -> log.has(name))
        .sorted(Comparator.comparingDouble(log -> log.span().start()))
        .toList();
  }
}
