package io.floatvalve.cli.internal.incidents;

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
import java.util.stream.Stream;

/**
 * Finds the times in which calls failed, or messages were not confirmed. A few bad messages are
 * normal, so a tenth must fail. A consumer that backs off makes hardly any calls, and each
 * unconfirmed message may be lost, so fewer of these suffice.
 */
record FailureIncidents(Timelines logs, Instances instances, SeriesName work) {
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

  /** Returns whether decoding failed so quickly that slow calls must have a cause of their own. */
  static boolean isQuickDecoding(Timelines logs, Incident incident) {
    SeriesName work = incident.owner();
    return incident.kind() == Kind.UNDECODABLE
        && 2 * logs.timeline(work.with(Subset.DECODING_FAILURES)).maxMillis(incident.span())
            < logs.timeline(work).maxMillis(incident.span());
  }

  private static double minShare(SeriesName work) {
    return work.isOfPublisher() ? MIN_UNCONFIRMED_SHARE : MIN_SHARE;
  }

  List<Incident> find() {
    if (work.isOfPublisher()) {
      return timesWithMany(failed(), failed()).map(this::ofPublisher).toList();
    }
    return Stream.concat(
            timesWithMany(failed(), outage()).map(this::ofHandler),
            timesWithMany(undecodable(), Timeline.EMPTY)
                .map(time -> new Incident(Kind.UNDECODABLE, work, time, "").in(affected(time))))
        .toList();
  }

  private Stream<Span> timesWithMany(Timeline failed, Timeline grave) {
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
                    || Math.round(grave.count(time)) >= MIN_GRAVE_FAILURES);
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

  /** A message that cannot be decoded is logged as a failed call, but never reaches the handler. */
  private Timeline failed() {
    return logs.timeline(work.failures()).without(undecodable());
  }

  private Timeline undecodable() {
    return work.isOfPublisher()
        ? Timeline.EMPTY
        : logs.timeline(work.with(Subset.DECODING_FAILURES));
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
   * part of its time.
   */
  Incident withCount(Incident incident) {
    Incident named =
        incident.kind() == Kind.FAILURES && backedOff(incident.span())
            ? incident.causedBy(FindingMeaning.BACKING_OFF.cause, FindingMeaning.BACKING_OFF.advice)
            : incident;
    return named.measuring(List.of(count(named).describe(1)));
  }

  FailureCount count(Incident incident) {
    if (incident.cause().equals(FindingMeaning.BACKING_OFF.cause)) {
      return count(Subset.OUTAGE_FAILURES, wholeOutage(incident.span()));
    }
    return switch (incident.kind()) {
      case RETURNED -> count(Subset.RETURNED_MESSAGES, incident.span());
      case UNDECODABLE -> count(Subset.DECODING_FAILURES, incident.span());
      default -> count(Subset.FAILED_CALLS, incident.span());
    };
  }

  private FailureCount count(Subset way, Span time) {
    Timeline failed = way == Subset.FAILED_CALLS ? failed() : logs.timeline(work.with(way));
    return new FailureCount(
        way, Math.round(failed.count(time)), Math.round(logs.attempts(work, time)));
  }

  /**
   * The first and last failures of an outage share their interval with healthy calls, so they lie
   * outside the incident.
   */
  private Span wholeOutage(Span time) {
    return usualShare(outage()) == 0
        ? timesOf(outage(), any -> true).stream()
            .filter(time::overlaps)
            .reduce(time, Span::including)
        : time;
  }

  private Incident ofHandler(Span time) {
    return new Incident(Kind.FAILURES, work, time, "").in(affected(time));
  }

  private boolean backedOff(Span time) {
    return 2 * outage().count(time) >= failed().count(time);
  }

  private Incident ofPublisher(Span time) {
    SeriesName returned = work.with(Subset.RETURNED_MESSAGES);
    Totals failed = logs.timeline(work.failures()).totals(time);
    if (2 * logs.timeline(returned).count(time) >= failed.count()) {
      return withCount(new Incident(Kind.RETURNED, returned, time, "").in(affected(time)));
    }
    return new Incident(Kind.UNKNOWN, work.failures(), new Step(time, failed.max()).wholeWait(), "")
        .withUnconfirmed(Math.round(failed.count()))
        .advising(
            "Look in the application's log for the outcomes of the unconfirmed messages, which say why.")
        .in(affected(time));
  }

  private List<String> affected(Span time) {
    double worst =
        instances.during(work, time).stream().mapToDouble(Instances.Row::failed).max().orElse(0);
    Predicate<Instances.Row> healthy =
        row -> row.failedShare() < MIN_SHARE / 3 && row.failed() < worst / 3;
    return instances.affected(work, time, healthy.negate(), healthy);
  }
}
