package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.series.SeriesName.Subset;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the times in which a handler failed. A few bad messages are normal, so a tenth of the calls
 * must fail. A consumer that backs off makes hardly any calls, so three outage failures suffice.
 */
final class Failures {
  private static final double MIN_SHARE = 0.1;
  private static final int MIN_FAILURES = 20;
  private static final int MIN_OUTAGE_FAILURES = 3;

  private Failures() {}

  static List<Incident> findIn(Recording run, SeriesName handler) {
    Timeline calls = run.timeline(handler);
    Timeline failed = run.timeline(handler.with(Subset.FAILED_CALLS));
    Timeline outage = run.timeline(handler.with(Subset.OUTAGE_FAILURES));
    List<Incident> found = new ArrayList<>();
    for (Span time : calls.timesOf(step -> outage.count(step.span()) > 0)) {
      long count = Math.round(outage.count(time));
      if (count >= MIN_OUTAGE_FAILURES) {
        found.add(
            describe(
                handler,
                time,
                Html.count(count)
                    + " calls reported an outage (backOffOn), so the consumer backed off"));
      }
    }
    for (Span time :
        calls.timesOf(step -> failed.count(step.span()) >= MIN_SHARE * calls.count(step.span()))) {
      long count = Math.round(failed.count(time));
      long all = Math.round(calls.count(time));
      if (count >= Math.max(MIN_FAILURES, MIN_SHARE * all)
          && found.stream().noneMatch(each -> each.covers(time))) {
        found.add(
            describe(
                handler,
                time,
                Html.count(count) + " of " + Html.count(all) + " calls did not succeed"));
      }
    }
    return found;
  }

  /** Counts the failed calls and the retried messages of the whole run. */
  static String describeAll(Recording run, SeriesName failed) {
    String text =
        "In all, %s of the calls of %s failed."
            .formatted(Html.count(run.get(failed).count()), failed.source());
    SeriesName retried = failed.with(Subset.RETRIED_MESSAGES);
    return !run.has(retried)
        ? text
        : text
            + " Retries delayed %s of its messages, which took up to %s ms."
                .formatted(
                    Html.count(run.get(retried).count()),
                    Html.millis(run.get(retried).millisAt(100)));
  }

  /** Returns whether enough messages were retried, and slowly enough, to account for the p99. */
  static boolean retriesDecideP99(Recording run, SeriesName sum) {
    SeriesName retried = sum.with(Subset.RETRIED_MESSAGES);
    return sum.is(Stage.END_TO_END)
        && run.has(retried)
        && 100 * run.get(retried).count() >= run.get(sum).count()
        && run.get(retried).millisAt(99) >= run.get(sum).millisAt(99);
  }

  private static Incident describe(SeriesName handler, Span time, String how) {
    String text =
        "The handler of %s failed %s: %s.".formatted(handler.source(), time.between(), how);
    return new Incident(Incident.Kind.FAILURES, handler.with(Subset.FAILED_CALLS), time, text);
  }
}
