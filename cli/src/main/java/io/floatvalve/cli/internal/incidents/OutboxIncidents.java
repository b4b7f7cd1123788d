package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Findings.Occurrence;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Makes an incident of an outbox that is stuck, even for the whole log. Rows that wait have no
 * latency yet, so only the findings give the duration. Their incident replaces what the latencies
 * show of it: failed attempts, and long waits at the end.
 *
 * <p>Without such latencies, the trouble must last for 30 seconds. A backlog is an incident of its
 * own only if no other one explains it.
 */
record OutboxIncidents(Recording run, Findings findings) {
  private static final double MIN_SECONDS = 30;

  /** An outbox reports a backlog, or rows without a relay, once the oldest has this age. */
  private static final double LATE_SECONDS = 30;

  /** A log looks for findings every 2 seconds. */
  private static final double END_SECONDS = 3;

  /** Returns whether this publisher relays an outbox in which messages waited at that time. */
  static boolean heldMessages(Recording run, SeriesName publisher, Span time) {
    Span near = time.widenedBy(Incidents.SAME_TROUBLE_SECONDS);
    return run.findings().all().stream()
        .filter(each -> each.span().overlaps(near))
        .filter(each -> each.finding().owner().hasSameOwner(publisher))
        .anyMatch(each -> each.finding().code().startsWith("outbox-"));
  }

  List<Incident> addTo(List<Incident> known) {
    List<Incident> all = new ArrayList<>(known);
    times("outbox-database").forEach(time -> replace(all, incident(time, 0)));
    times("outbox-failing").forEach(time -> replace(all, incident(time, 0)));
    times("outbox-behind").forEach(time -> addBacklog(all, time));
    times("outbox-not-relayed").forEach(time -> all.add(incident(time, LATE_SECONDS)));
    return all;
  }

  private List<Occurrence> times(String code) {
    return findings.lasting(code, 0, Incidents.SAME_TROUBLE_SECONDS);
  }

  private Incident incident(Occurrence time, double secondsBefore) {
    SeriesName owner = time.finding().owner();
    Span span = new Span(time.span().start() - secondsBefore, time.span().end());
    FindingMeaning meaning = FindingMeaning.of(time.finding()).orElseThrow();
    String measured =
        span.end() > run.span().end() - END_SECONDS ? "it still lasted at the end" : "";
    return new Incident(Kind.UNKNOWN, owner, span.within(run.span()), measured)
        .causedBy(meaning.cause, meaning.advice)
        .in(
            findings.isInAllInstances(time)
                ? List.of()
                : findings.instancesOf(List.of(time), span));
  }

  private void addBacklog(List<Incident> all, Occurrence time) {
    Incident found = incident(time, LATE_SECONDS);
    boolean isExplained =
        all.stream()
            .filter(each -> each.concerns(time.finding()) && !isPart(each, found))
            .anyMatch(each -> each.covers(found.span()) && !hasNoCause(each));
    if (!isExplained) {
      replace(all, withCauseOfTheRelay(found));
    }
  }

  /** A relay that has no connection, for example, leaves its rows in the table. */
  private Incident withCauseOfTheRelay(Incident backlog) {
    return Stream.concat(findings.during(backlog.span()).stream(), findings.permanent().stream())
        .filter(each -> backlog.concerns(each.finding()) && findings.isInAllInstances(each))
        .filter(each -> each.span().sharedSeconds(backlog.span()) >= backlog.span().seconds() / 2)
        .flatMap(each -> FindingMeaning.of(each.finding()).stream())
        .min(Comparator.naturalOrder())
        .filter(meaning -> meaning.compareTo(FindingMeaning.OUTBOX_DATABASE) < 0)
        .map(meaning -> backlog.causedBy(meaning.cause, meaning.advice))
        .orElse(backlog);
  }

  private void replace(List<Incident> all, Incident found) {
    List<Incident> parts = all.stream().filter(each -> isPart(each, found)).toList();
    if (parts.isEmpty() && found.span().seconds() < MIN_SECONDS) {
      return;
    }
    all.removeAll(parts);
    Span span = parts.stream().map(Incident::span).reduce(found.span(), Span::including);
    all.add(measure(found, span));
  }

  /** The counts of the parts are left out, because they count each attempt of a row. */
  private Incident measure(Incident found, Span span) {
    SeriesName publish = found.owner().with(Stage.PUBLISH);
    double wait = run.timeline(publish).maxMillis(span);
    long confirmed = Math.round(run.timeline(publish).count(span));
    return new Incident(Kind.UNKNOWN, found.owner(), span, "")
        .measuring(found.measured())
        .alsoMeasuring(Html.count(confirmed) + " messages were confirmed in this time")
        .causedBy(found.cause(), found.advice())
        .in(found.instances())
        .withWait(publish, wait >= Stall.MIN_MILLIS ? wait : 0);
  }

  private static boolean isPart(Incident other, Incident found) {
    if (!other.series().stream().allMatch(found.owner()::hasSameOwner)
        || !other.span().widenedBy(Incidents.SAME_TROUBLE_SECONDS).overlaps(found.span())) {
      return false;
    }
    if (other.kind() == Kind.RETURNED) {
      return found.cause().equals(FindingMeaning.OUTBOX_FAILING.cause);
    }
    return other.cause().equals(found.cause())
        || ((hasNoCause(other) || other.cause().equals(FindingMeaning.OUTBOX_BEHIND.cause))
            && found.covers(other.span()));
  }

  private static boolean hasNoCause(Incident incident) {
    return incident.cause().equals(Kind.UNKNOWN.cause);
  }
}
