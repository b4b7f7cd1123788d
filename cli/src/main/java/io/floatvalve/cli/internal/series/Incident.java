package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A change that the logs show directly, and that can explain why messages waited.
 *
 * @param series the series whose chart shows it
 */
record Incident(Kind kind, SeriesName series, Span span, String sentence) {
  /** Each kind can look like those after it. For example, calls that time out are also slow. */
  enum Kind {
    PAUSE(
        "that process",
        "Look for long garbage collections, swapping, or a frozen container or virtual machine."),
    RESTART(
        "that process",
        "Look at why the process ended. A second instance can take over during a restart."),
    FAILURES(
        "that handler",
        "Look for the handler's exceptions in the application's log, and at what it calls, such as a database."),
    HANDLER("that handler", Cause.HANDLER + " If it must be that slow, raise concurrency."),
    CONFIRMS("the broker or the network", Cause.BROKER),
    TRAFFIC("that handler", "Raise concurrency or the consumer's rate limit, or add instances.");

    final String waitedFor;
    final String advice;

    Kind(String waitedFor, String advice) {
      this.waitedFor = waitedFor;
      this.advice = advice;
    }
  }

  /** Returns the incidents of a run, in the order of their kinds. */
  static List<Incident> findIn(Recording run) {
    List<Incident> found = new ArrayList<>();
    for (SeriesName name : run.names()) {
      if (name.is(Stage.HANDLER) || name.is(Stage.CONFIRM)) {
        List<Incident> own = new ArrayList<>(LogHistory.interruptions(run, name));
        if (name.is(Stage.HANDLER)) {
          own.addAll(Failures.findIn(run, name));
        }
        own.addAll(
            Slowdown.findIn(run, name).stream()
                .filter(slow -> own.stream().noneMatch(each -> each.covers(slow.span)))
                .toList());
        found.addAll(own);
      }
    }
    found.sort(Comparator.comparing(Incident::kind));
    return found;
  }

  /** A pause or a restart is worth a sentence only if messages have waited for it. */
  boolean isInterruption() {
    return kind == Kind.PAUSE || kind == Kind.RESTART;
  }

  boolean covers(Span time) {
    return span.sharedSeconds(time) >= time.seconds() / 3;
  }

  /**
   * Returns whether the longest wait has spent a quarter of its time in this incident. The others
   * need not, because a backlog outlasts its cause.
   */
  boolean explains(List<Step> slow) {
    double worst = slow.stream().mapToDouble(Step::maxMillis).max().orElse(0);
    return slow.stream()
        .filter(step -> step.maxMillis() >= 0.8 * worst)
        .anyMatch(step -> 1e3 * span.sharedSeconds(step.wholeWait()) >= worst / 4);
  }
}
