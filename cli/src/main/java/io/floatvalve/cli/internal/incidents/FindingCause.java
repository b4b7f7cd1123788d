package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.incidents.FindingMeaning.Effect;
import io.floatvalve.cli.internal.incidents.Findings.Occurrence;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.FindingPeriods;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Span;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Takes the cause of an incident from its findings, if the latencies show none.
 *
 * <p>A finding must have come with the incident, and have lasted for a good part of the longest
 * wait. For example, 3 seconds without a connection do not explain a wait of a minute. Nor do
 * handlers that became busy only when the messages had already waited that minute.
 *
 * <p>The finding {@code handlers-idle} even replaces the known cause "too much traffic", because
 * more concurrency would not help.
 */
record FindingCause(Recording run, Instances instances, Findings findings) {
  private static final double MAX_LEAD_SECONDS = 60;

  Incident explain(Incident incident) {
    Optional<MissingInstances> missing = MissingInstances.during(instances, incident);
    Incident explained =
        incident.kind() == Kind.UNKNOWN || incident.kind() == Kind.TRAFFIC
            ? fromFindings(incident, missing.filter(each -> each.loweredTheRate(run)).isPresent())
            : incident;
    return missing.map(each -> explained.alsoMeasuring(each.describe())).orElse(explained);
  }

  /** Returns whether a stall began well before trouble of the broker, and has its own cause. */
  boolean showsEarlierCause(Incident stall, Incident other) {
    return stall.kind() == Kind.UNKNOWN
        && other.kind() == Kind.BROKER
        && !stall.owner().isOfPublisher()
        && stall.span().start() < other.span().start() - 2 * Incidents.SAME_TROUBLE_SECONDS
        && !explain(stall).cause().equals(stall.cause());
  }

  private Incident fromFindings(Incident incident, boolean lacksInstances) {
    double earliest =
        incident.span().start() - Math.max(MAX_LEAD_SECONDS, incident.span().seconds());
    List<Occurrence> own =
        findings.during(incident.span()).stream()
            .filter(each -> incident.concerns(each.finding()))
            .filter(each -> each.span().start() >= earliest || accumulates(each))
            .toList();
    return Findings.grouped(own, incident.span()).stream()
        .flatMap(
            times ->
                FindingMeaning.of(times.get(0).finding())
                    .filter(meaning -> explains(meaning, times, incident, lacksInstances))
                    .stream())
        // More messages for one key look like any traffic, but need other advice.
        .filter(
            meaning -> incident.kind() == Kind.UNKNOWN || meaning == FindingMeaning.HANDLERS_IDLE)
        .min(
            Comparator.comparing(
                    (FindingMeaning meaning) ->
                        meaning != FindingMeaning.HANDLERS_IDLE && !stopsAll(meaning, own))
                .thenComparing(Comparator.naturalOrder()))
        .map(
            meaning ->
                meaning == FindingMeaning.HANDLERS_BUSY
                    ? ofBusyHandlers(incident, lacksInstances)
                    : incident.causedBy(meaning.cause, meaning.advice))
        .orElse(incident);
  }

  /** Stuck messages can pile up for long before they keep the consumer from receiving others. */
  private static boolean accumulates(Occurrence time) {
    return FindingMeaning.of(time.finding())
        .equals(Optional.of(FindingMeaning.FAILED_MESSAGES_STUCK));
  }

  /** While handlers are free elsewhere, the trouble of one instance does not explain a backlog. */
  private boolean stopsAll(FindingMeaning meaning, List<Occurrence> own) {
    return meaning.compareTo(FindingMeaning.HANDLERS_IDLE) < 0
        && own.stream()
            .anyMatch(
                each ->
                    FindingMeaning.of(each.finding()).equals(Optional.of(meaning))
                        && findings.isInAllInstances(each));
  }

  private boolean explains(
      FindingMeaning meaning, List<Occurrence> times, Incident incident, boolean lacksInstances) {
    double seconds = Findings.seconds(times, incident.span());
    double start =
        times.stream()
            .map(Occurrence::span)
            .max(Comparator.comparingDouble(Span::seconds))
            .orElseThrow()
            .start();
    double wait =
        incident.waitMillis() > 0 ? incident.waitMillis() / 1e3 : incident.span().seconds();
    if (meaning.effect == Effect.STOPS || meaning.effect == Effect.DELAYS) {
      // The waits that a short stop causes can be logged in the interval in which it began.
      double certainlyBefore =
          start - Incidents.SAME_TROUBLE_SECONDS - run.timeline(incident.owner()).stepSeconds();
      return seconds >= wait / 3 && !hadWaited(incident, certainlyBefore, 0.5);
    }
    // A limit that causes a backlog is reached for as long as that lasts.
    double certain = incident.span().seconds() - 2 * run.timeline(incident.owner()).stepSeconds();
    // But handlers-idle comes and goes while other keys pass a blocked one.
    double share = meaning == FindingMeaning.HANDLERS_IDLE ? 0.125 : 0.25;
    return seconds >= share * Math.max(wait, certain)
        && (lacksInstances || !hadWaited(incident, start, 0.8));
  }

  /** Returns whether the wait had reached this share of its maximum by that moment. */
  private boolean hadWaited(Incident incident, double moment, double share) {
    Span before = new Span(incident.span().start(), moment);
    if (incident.waitMillis() == 0) {
      return before.seconds() > FindingPeriods.MAX_BREAK_SECONDS;
    }
    return before.seconds() > 0
        && incident.series().stream()
            .anyMatch(
                stage -> run.timeline(stage).maxMillis(before) >= share * incident.waitMillis());
  }

  private Incident ofBusyHandlers(Incident incident, boolean lacksInstances) {
    if (lacksInstances) {
      return incident.causedBy(
          "fewer instances were running, and the others could not keep up",
          "Look at why the instances ended. Keep enough instances or concurrency to do without some.");
    }
    return Traffic.during(run, incident.owner().work(), incident.span())
        .map(
            traffic ->
                incident
                    .causedBy(traffic.cause(), traffic.advice())
                    .alsoMeasuring(traffic.measured().get(0)))
        .orElseGet(
            () ->
                incident.causedBy(
                    FindingMeaning.HANDLERS_BUSY.cause, FindingMeaning.HANDLERS_BUSY.advice));
  }
}
