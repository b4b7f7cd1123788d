package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.SeriesName.Subset;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import io.floatvalve.cli.internal.series.Timelines;
import io.floatvalve.cli.internal.series.Totals;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Finds the times in which calls failed, or messages were not confirmed. A few bad messages are
 * normal, so a tenth must fail. A consumer that backs off makes hardly any calls, and each
 * unconfirmed message may be lost, so fewer of these suffice.
 */
record Failures(Timelines logs, Instances instances, SeriesName work) {
  private static final double MIN_SHARE = 0.1;
  private static final double MIN_UNCONFIRMED_SHARE = 0.01;
  private static final double MAX_USUAL_SHARE = 0.3;
  private static final double MAX_BREAK_SECONDS = 45;
  private static final int MIN_FAILED_CALLS = 20;
  private static final int MIN_GRAVE_FAILURES = 5;
  private static final int MIN_BEHIND_A_STALL = 3;

  static boolean areMany(Timelines logs, SeriesName work, Span time) {
    double failed = logs.timeline(work.failures()).count(time);
    return failed > 0 && failed >= minShare(work) * logs.attempts(work, time);
  }

  private static double minShare(SeriesName work) {
    return work.isOfPublisher() ? MIN_UNCONFIRMED_SHARE : MIN_SHARE;
  }

  List<Incident> find() {
    Timeline failed = logs.timeline(work.failures());
    Timeline grave = work.isOfPublisher() ? failed : outage();
    double usual = usualShare(failed);
    double limit =
        minShare(work) + (usual < MAX_USUAL_SHARE && !work.isOfPublisher() ? 2 * usual : 0);
    return timesOf(failed, time -> failed.count(time) >= limit * logs.attempts(work, time)).stream()
        .filter(
            time ->
                logs.attempts(work, time) > 0
                    && failed.count(time) >= limit * logs.attempts(work, time))
        .filter(
            time ->
                Math.round(failed.count(time)) >= MIN_FAILED_CALLS
                    || Math.round(grave.count(time)) >= MIN_GRAVE_FAILURES)
        .map(time -> work.isOfPublisher() ? ofPublisher(time) : ofHandler(time))
        .toList();
  }

  /** Returns outages whose few calls can be lost among those that caught up afterwards. */
  List<Incident> possibleOutages() {
    Timeline outage = outage();
    double usual = usualShare(outage);
    return timesOf(
            outage,
            time ->
                usual == 0
                    || outage.count(time)
                        > MIN_BEHIND_A_STALL + 4 * usual * logs.attempts(work, time))
        .stream()
        .filter(time -> Math.round(outage.count(time)) >= MIN_BEHIND_A_STALL)
        .map(this::ofHandler)
        .toList();
  }

  private Timeline outage() {
    return work.isOfPublisher() ? Timeline.EMPTY : logs.timeline(work.with(Subset.OUTAGE_FAILURES));
  }

  /**
   * Returns a middle one of twenty parts of the time, because a step can have too few calls. If the
   * first parts were clearly better, a lasting rise has followed, and they count instead.
   */
  private double usualShare(Timeline failed) {
    List<Step> steps = failed == Timeline.EMPTY ? List.of() : logs.timeline(work).steps();
    int length = 1 + steps.size() / 20;
    List<Step> parts = new ArrayList<>();
    for (int i = 0; i + length <= steps.size(); i += length) {
      parts.add(new Step(steps.get(i).span().including(steps.get(i + length - 1).span()), 0));
    }
    double middle =
        Timeline.quantile(
            parts, part -> failed.count(part.span()) / logs.attempts(work, part.span()), 0.4);
    Span first = Span.NEVER;
    for (Step part : parts) {
      first = first.including(part.span());
      double attempts = logs.attempts(work, first);
      if (middle * attempts >= MIN_FAILED_CALLS) {
        double share = failed.count(first) / attempts;
        return share < middle / 4 ? share : middle;
      }
    }
    return middle;
  }

  /** Joins the steps that meet a condition, unless others lie between them for some time. */
  private List<Span> timesOf(Timeline failed, Predicate<Span> condition) {
    Timeline all = logs.timeline(work);
    List<Span> times = new ArrayList<>();
    for (Step step : failed.steps()) {
      if (condition.test(step.span())) {
        int last = times.size() - 1;
        boolean continues =
            last >= 0
                && all.steps(
                            new Span(
                                /* start= */ times.get(last).end(), /* end= */ step.span().start()))
                        .size()
                    <= Math.max(3, MAX_BREAK_SECONDS / all.stepSeconds());
        times.add(continues ? times.remove(last).including(step.span()) : step.span());
      }
    }
    return times;
  }

  /**
   * Counts the failures of a whole incident, whose signs can each come from one instance or one
   * part of its time. The first and last ones of an outage share their interval with healthy calls,
   * so they lie outside the incident.
   */
  Incident withCount(Incident incident) {
    Span time = incident.span();
    if (!backedOff(time)) {
      return incident.measuring(List.of(share(work.failures(), time) + " calls failed"));
    }
    if (usualShare(outage()) == 0) {
      time =
          timesOf(outage(), any -> true).stream()
              .filter(time::overlaps)
              .reduce(time, Span::including);
    }
    return incident.measuring(
        List.of(
            Html.count(Math.round(outage().count(time)))
                + " calls reported an outage (backOffOn), so the consumer backed off"));
  }

  private Incident ofHandler(Span time) {
    return new Incident(Kind.FAILURES, work, time, "").in(affected(time));
  }

  private boolean backedOff(Span time) {
    return 2 * outage().count(time) >= logs.timeline(work.failures()).count(time);
  }

  private Incident ofPublisher(Span time) {
    SeriesName returned = work.with(Subset.RETURNED_MESSAGES);
    Totals failed = logs.timeline(work.failures()).totals(time);
    if (2 * logs.timeline(returned).count(time) >= failed.count()) {
      return new Incident(
              Kind.RETURNED, returned, time, share(returned, time) + " messages were returned")
          .in(affected(time));
    }
    String measured =
        Html.count(Math.round(failed.count()))
            + " messages of "
            + work.source()
            + " were not confirmed";
    return new Incident(
            Kind.UNKNOWN, work.failures(), new Step(time, failed.max()).wholeWait(), measured)
        .advising(
            "Look in the application's log for the outcomes of the unconfirmed messages, which say why.")
        .in(affected(time));
  }

  private String share(SeriesName failed, Span time) {
    long count = Math.round(logs.timeline(failed).count(time));
    return Html.count(count)
        + " of "
        + Html.count(Math.max(count, Math.round(logs.attempts(work, time))));
  }

  private List<String> affected(Span time) {
    double worst =
        instances.during(work, time).stream().mapToDouble(Instances.Row::failed).max().orElse(0);
    Predicate<Instances.Row> healthy =
        row -> row.failedShare() < MIN_SHARE / 3 && row.failed() < worst / 3;
    return instances.affected(work, time, healthy.negate(), healthy);
  }
}
