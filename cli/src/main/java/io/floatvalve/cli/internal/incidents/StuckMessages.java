package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.incidents.Findings.Occurrence;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;

/**
 * Makes an incident of a key that stays blocked, and of a call that hangs. Other messages pass, so
 * the latencies show at most a few failures at the start, and long waits at the end. The finding
 * gives the whole duration, and its incident replaces those parts.
 *
 * <p>A key must be blocked for 30 seconds, and a call must hang for 5 minutes. The incident of a
 * quiet key begins only when its second message arrives. After a consumer timeout, a log without
 * transit times can show the wait behind a blocked key as a second incident.
 */
record StuckMessages(Recording run, Instances instances, Findings findings) {
  private static final double MIN_BLOCKED_SECONDS = 30;
  private static final double MIN_HUNG_SECONDS = 300;
  private static final double MOST = 0.9;
  private static final double MIN_USUAL_CALLS = 100;

  /** How long a consumer takes to report a blocked key, and its log to notice that. */
  private static final double NOTICE_SECONDS = 35;

  /** A takeover interrupts a finding for up to this time. */
  private static final double NEAR_SECONDS = 60;

  List<Incident> addTo(List<Incident> known) {
    List<Incident> all = new ArrayList<>(known);
    findings
        .lasting("waiting-for-retry", MIN_BLOCKED_SECONDS, NEAR_SECONDS)
        .forEach(time -> addBlockedKey(all, time));
    for (String code : List.of("handler-slow", "not-acknowledged")) {
      findings.lasting(code, MIN_HUNG_SECONDS, NEAR_SECONDS).stream()
          .filter(this::exceedsUsualCalls)
          .forEach(time -> addHungCall(all, time));
    }
    return all;
  }

  /** If many messages fail at the same time, their incident has the better cause. */
  private void addBlockedKey(List<Incident> all, Occurrence time) {
    Incident found = incident(time, sinceFirstFailure(time), FindingMeaning.WAITING_FOR_RETRY);
    for (int i = 0; i < all.size(); i++) {
      Incident known = all.get(i);
      if (known.concerns(time.finding()) && known.kind().hasFailedCalls() && causes(known, found)) {
        all.set(i, prolonged(known, found.span().end()));
        return;
      }
    }
    replace(all, found, each -> areItsFirstFailures(each, found));
  }

  private static Incident prolonged(Incident known, double end) {
    Span whole = new Span(known.span().start(), end);
    return known.with(new Incident(known.kind(), known.owner(), whole, "").in(known.instances()));
  }

  private boolean areItsFirstFailures(Incident other, Incident blocked) {
    return other.kind() == Kind.FAILURES
        && beginTogether(other, blocked)
        && !doMostCallsFail(other);
  }

  /**
   * Returns whether a general failure explains the blocked key, which is then only a part of it.
   */
  private boolean causes(Incident failures, Incident blocked) {
    if (!beginTogether(failures, blocked)) {
      return failures.span().sharedSeconds(blocked.span()) > MOST * blocked.span().seconds();
    }
    return failures.kind() == Kind.UNDECODABLE
        || doMostCallsFail(blocked)
        || (doMostCallsFail(failures) && failures.covers(blocked.span()));
  }

  /** {@code handler-slow} also means that all calls are slower, which the latencies show. */
  private void addHungCall(List<Incident> all, Occurrence time) {
    Incident found = incident(time, sinceStartOfCall(time), FindingMeaning.HANDLER_SLOW);
    boolean isOneLongCall = longestCallSeconds(time) >= time.span().seconds() / 2;
    if (isOneLongCall || !isExplained(all, time, found)) {
      replace(all, found, each -> each.kind() == Kind.HANDLER && endTogether(each, found));
    }
  }

  private static boolean isExplained(List<Incident> all, Occurrence time, Incident found) {
    return all.stream()
        .filter(each -> each.concerns(time.finding()) && each.kind() != Kind.UNKNOWN)
        .anyMatch(each -> each.covers(found.span()));
  }

  private Incident incident(Occurrence time, Span whole, FindingMeaning meaning) {
    SeriesName owner = time.finding().owner();
    Span span = whole.within(run.span());
    List<String> affected = findings.instancesOf(List.of(time), span);
    double succeeded = run.timeline(owner).count(span) - run.timeline(owner.failures()).count(span);
    String measured =
        String.format(
            Locale.ROOT, "%,d calls succeeded in this time", Math.round(Math.max(0, succeeded)));
    return new Incident(Kind.UNKNOWN, owner, span, measured)
        .causedBy(meaning.cause, meaning.advice)
        .in(affected.size() < instances.during(owner, span).size() ? affected : List.of());
  }

  /** Adds an incident in place of its parts and its backlog, and gives it their longest wait. */
  private void replace(List<Incident> all, Incident found, Predicate<Incident> isPart) {
    List<Incident> parts =
        all.stream()
            .filter(each -> each.owner().hasSameOwner(found.owner()))
            .filter(each -> each.span().start() > found.span().start() - NEAR_SECONDS)
            .filter(each -> isPart.test(each) || isItsBacklog(each, found))
            .toList();
    all.removeAll(parts);
    double wait = parts.stream().mapToDouble(Incident::waitMillis).max().orElse(0);
    all.add(found.withWait(found.owner(), wait > 0 ? Math.max(wait, wholeWaitMillis(found)) : 0));
  }

  /** A redelivery divides the wait of a message between two stages. */
  private double wholeWaitMillis(Incident found) {
    return run.timeline(found.owner().with(Stage.END_TO_END))
        .maxMillis(found.span().widenedBy(Incidents.SAME_TROUBLE_SECONDS));
  }

  private static boolean isItsBacklog(Incident other, Incident found) {
    return (other.kind() == Kind.UNKNOWN || other.kind() == Kind.TRAFFIC)
        && other.span().overlaps(found.span())
        && (other.cause().equals(found.cause())
            || other.cause().equals(FindingMeaning.HANDLERS_IDLE.cause)
            || (other.waitMillis() > 0 && beginTogether(other, found)));
  }

  private static boolean beginTogether(Incident a, Incident b) {
    return Math.abs(a.span().start() - b.span().start()) < NEAR_SECONDS;
  }

  private static boolean endTogether(Incident a, Incident b) {
    return Math.abs(a.span().end() - b.span().end()) < NEAR_SECONDS;
  }

  private boolean doMostCallsFail(Incident incident) {
    SeriesName owner = incident.owner();
    return 2 * run.timeline(owner.failures()).count(incident.span())
        > run.timeline(owner).count(incident.span());
  }

  private Span sinceFirstFailure(Occurrence time) {
    Span before = new Span(time.span().start() - NOTICE_SECONDS, time.span().start());
    return run.timeline(time.finding().owner().failures()).steps(before).stream()
        .map(step -> step.span().within(before))
        .reduce(time.span(), Span::including);
  }

  private Span sinceStartOfCall(Occurrence time) {
    Span span = time.span();
    double certain = 0.99 * longestCallSeconds(time); // a histogram rounds up
    return span.including(new Span(span.end() - certain, span.end()));
  }

  /** A call is logged only when it ends. */
  private double longestCallSeconds(Occurrence time) {
    Span end = new Span(time.span().end(), time.span().end());
    Timeline calls = run.timeline(time.finding().owner());
    return calls.maxMillis(end.widenedBy(Incidents.SAME_TROUBLE_SECONDS)) / 1e3;
  }

  /** A consumer of long jobs reports its first calls, until it knows their usual time. */
  private boolean exceedsUsualCalls(Occurrence time) {
    List<Step> steps = run.timeline(time.finding().owner()).steps();
    return 1e3 * time.span().seconds()
        > MIN_USUAL_CALLS * Timeline.quantile(steps, Step::maxMillis, 0.5);
  }
}
