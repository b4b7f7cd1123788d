package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.incidents.FindingMeaning.Effect;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Tells a consumer that catches up from one that gets a burst, if no wait is measured. The former
 * has stood still just before, and handles only as many more messages as it has missed.
 */
record Downtime(Recording run, Instances instances, Findings findings, SeriesName consumer) {
  private static final double MIN_SECONDS = 5;
  private static final double MAX_RATIO = 20;

  /** Returns an incident that includes the backlog. */
  Optional<Incident> before(Span backlog) {
    // The finding can come and go at first, so its longest time can begin well after the downtime.
    Span start =
        new Span(
            backlog.start() - backlog.seconds(), backlog.start() + Incidents.SAME_TROUBLE_SECONDS);
    return Stream.of(restarts(), stops(start), gaps())
        .flatMap(each -> each)
        .filter(each -> each.span().overlaps(start) && accountsFor(each.span(), backlog))
        .findFirst()
        .map(
            each ->
                new Incident(
                        each.kind(),
                        consumer,
                        each.span().including(backlog),
                        "it stood still for "
                            + Durations.ofSeconds(each.span().seconds())
                            + ", and then had a backlog for "
                            + Durations.ofSeconds(backlog.seconds()))
                    .causedBy(each.cause(), each.advice()));
  }

  private Stream<Incident> restarts() {
    return Interruptions.findIn(run, instances, consumer).stream()
        .filter(each -> each.kind() == Kind.RESTART);
  }

  private Stream<Incident> stops(Span time) {
    return findings.during(time).stream()
        .filter(each -> each.finding().owner().equals(consumer) && findings.isInAllInstances(each))
        .flatMap(
            each ->
                FindingMeaning.of(each.finding())
                    .filter(
                        meaning ->
                            meaning.effect == Effect.STOPS || meaning.effect == Effect.DELAYS)
                    .map(meaning -> unknown(each.span()).causedBy(meaning.cause, meaning.advice))
                    .stream());
  }

  private Stream<Incident> gaps() {
    return run.timeline(consumer).gaps(run.span().end()).stream()
        .map(
            gap ->
                unknown(gap)
                    .advising(
                        "Look for a consumer that was paused, or a producer that held its messages back."));
  }

  private Incident unknown(Span time) {
    return new Incident(Kind.UNKNOWN, consumer, time, "");
  }

  private boolean accountsFor(Span downtime, Span backlog) {
    Timeline calls = run.timeline(consumer);
    Span all = downtime.including(backlog);
    return downtime.seconds() >= Math.max(MIN_SECONDS, backlog.seconds() / MAX_RATIO)
        && downtime.seconds() <= MAX_RATIO * backlog.seconds()
        && calls.count(all)
            <= 1.25 * Math.max(calls.expectedCount(all), calls.expectedCount(all, 30));
  }
}
