package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.SeriesName.Subset;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import java.util.Optional;

/**
 * Tells whether a backlog came from more messages than usual. A consumer that catches up after an
 * interruption is busy too, but has handled that many fewer messages before. So this counts the
 * calls from well before the backlog to its end, and compares them with the earlier rate.
 */
final class Traffic {
  /** The first interval of a log can be partly idle, so it does not show the usual rate. */
  private static final double MIN_SECONDS_BEFORE = 15;

  private Traffic() {}

  static Optional<Incident> during(Recording run, SeriesName handler, Span backlog) {
    Timeline calls = run.timeline(handler);
    Span before = calls.before(backlog, 300);
    Span all = before.including(backlog);
    double usual = rate(calls, before, 0.5);
    double expected = usual * all.seconds();
    double extra =
        calls.count(all) - run.timeline(handler.with(Subset.FAILED_CALLS)).count(all) - expected;
    boolean rose =
        before.seconds() >= MIN_SECONDS_BEFORE
            && !wasBehind(run.timeline(handler.with(Stage.TRANSIT)), before)
            && rate(calls, backlog) >= 1.25 * rate(calls, before, 0.9)
            && extra >= Math.max(0.25 * usual * backlog.seconds(), 5 * Math.sqrt(expected));
    boolean steady =
        calls.gaps(backlog.end()).stream()
            .noneMatch(gap -> gap.sharedSeconds(all) > 0.2 * backlog.seconds());
    if (!rose || !steady || calls.meanMillis(backlog) > 1.25 * calls.meanMillis(before)) {
      return Optional.empty();
    }
    String text =
        "it handled about %s per second instead of %s, and its calls were as quick as before"
            .formatted(Html.millis(rate(calls, backlog)), Html.millis(usual));
    return Optional.of(new Incident(Incident.Kind.TRAFFIC, handler, backlog, text));
  }

  /** The calls of a consumer that was already behind do not show how many messages arrived. */
  private static boolean wasBehind(Timeline transit, Span time) {
    return Timeline.most(
        transit.steps(time), step -> step.maxMillis() >= Incidents.MIN_WAIT_MILLIS);
  }

  /** Returns a quantile of the rates of ten steps each. */
  private static double rate(Timeline calls, Span time, double share) {
    return Timeline.quantile(
        calls.steps(time),
        step -> rate(calls, calls.before(step.span(), 9).including(step.span())),
        share);
  }

  private static double rate(Timeline calls, Span time) {
    return calls.count(time) / time.seconds();
  }
}
