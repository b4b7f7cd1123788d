package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.incidents.FindingMeaning.Effect;
import io.floatvalve.cli.internal.incidents.Findings.Occurrence;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.FindingPeriods;
import io.floatvalve.cli.internal.series.LoggedFinding;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the incidents that only findings show. The wait of a message is missing in the latencies if
 * Floatvalve did not publish it, or if it still waits when the log ends.
 *
 * <p>A finding of 30 seconds or more becomes an incident in three cases: it stopped the messages of
 * all running instances, no call succeeded from its beginning until the logs end, or it shows a
 * backlog that neither long jobs nor regular bursts explain.
 *
 * <p>On an overloaded machine, {@code handlers-busy} can have long breaks. One backlog can then
 * appear as several incidents, or only as a note.
 */
record UnmeasuredBacklogs(Recording run, Instances instances, Findings findings) {
  private static final double MIN_SECONDS = 30;
  private static final double MAX_RECURRING_SECONDS = 300;
  private static final double MIN_CALLS_IN_A_ROW = 20;
  private static final double MIN_MISSED_MESSAGES = 10;

  /** Returns the known incidents together with new ones. */
  List<Incident> addTo(List<Incident> known) {
    List<Incident> all = new ArrayList<>(known);
    lasting(Effect.STOPS, MIN_SECONDS).stream()
        .filter(this::stopsAll)
        .forEach(each -> add(all, each, standstill(each, "messages could not pass")));
    lasting(Effect.DELAYS, MIN_SECONDS).stream()
        .filter(this::standsStillUntilTheEnd)
        .forEach(
            each -> add(all, each, standstill(each, "no message was handled until the logs end")));
    List<Occurrence> similar = lasting(Effect.SHOWS_BACKLOG, MIN_SECONDS / 3);
    lasting(Effect.SHOWS_BACKLOG, MIN_SECONDS).stream()
        .filter(
            each ->
                (isUnmeasured(each) || hasStuckKey(each) || growsWithoutAStall(each))
                    && !recurs(each, similar)
                    && !followsLongJobs(each))
        .filter(each -> !isMildLackOfInstances(each))
        .forEach(each -> add(all, each, backlog(each)));
    return all;
  }

  private List<Occurrence> lasting(Effect effect, double seconds) {
    return findings.during(run.span()).stream()
        .filter(
            each -> each.span().seconds() >= seconds && FindingMeaning.has(each.finding(), effect))
        .toList();
  }

  private Incident standstill(Occurrence time, String measured) {
    FindingMeaning meaning = FindingMeaning.of(time.finding()).orElseThrow();
    return incident(time, measured).causedBy(meaning.cause, meaning.advice);
  }

  private Incident backlog(Occurrence time) {
    return new Downtime(run, instances, findings, time.finding().owner())
        .before(time.span().within(run.span()))
        .orElseGet(() -> incident(time, "messages waited without a break"));
  }

  private Incident incident(Occurrence time, String measured) {
    return new Incident(
        Kind.UNKNOWN, time.finding().owner(), time.span().within(run.span()), measured);
  }

  private void add(List<Incident> all, Occurrence time, Incident found) {
    boolean busy = FindingMeaning.of(time.finding()).orElseThrow() == FindingMeaning.HANDLERS_BUSY;
    boolean stops = FindingMeaning.has(time.finding(), Effect.STOPS);
    SeriesName owner = time.finding().owner();
    for (int i = 0; i < all.size(); i++) {
      Incident known = all.get(i);
      if ((busy && FailureIncidents.isQuickDecoding(run::timeline, known))
          || !known.span().widenedBy(Incidents.SAME_TROUBLE_SECONDS).overlaps(found.span())
          || new FindingCause(run, instances, findings).showsEarlierCause(found, known)) {
        continue;
      }
      if (known.concerns(time.finding())) {
        return;
      }
      if (known.kind().affectsAll() || (stops && hasSameCode(known, time))) {
        all.set(i, known.withWait(owner, 0));
        return;
      }
    }
    all.add(found);
  }

  private boolean hasSameCode(Incident known, Occurrence time) {
    return known.kind() == Kind.UNKNOWN
        && findings.of(known).stream()
            .anyMatch(each -> each.finding().code().equals(time.finding().code()));
  }

  /** While another instance works, it takes over, or has findings of its own. */
  private boolean stopsAll(Occurrence time) {
    SeriesName owner = time.finding().owner();
    return !owner.equals(LoggedFinding.MESSAGING)
        && findings.isInAllInstances(time)
        && (!owner.isOfPublisher() || missesMessages(time));
  }

  private boolean missesMessages(Occurrence time) {
    return run.timeline(time.finding().owner()).expectedCount(time.span()) >= MIN_MISSED_MESSAGES;
  }

  private boolean standsStillUntilTheEnd(Occurrence time) {
    SeriesName owner = time.finding().owner();
    Timeline calls = run.timeline(owner);
    Span rest =
        new Span(
            time.span().start() + Incidents.SAME_TROUBLE_SECONDS + calls.stepSeconds(),
            run.span().end());
    return !owner.isOfPublisher()
        && rest.seconds() > 0
        && missesMessages(time)
        && calls.count(rest) - run.timeline(owner.failures()).count(rest) < 0.5
        && 1e3 * time.span().seconds() > 2 * calls.maxMillis(run.span());
  }

  private boolean isUnmeasured(Occurrence time) {
    SeriesName consumer = time.finding().owner();
    SeriesName transit = consumer.with(Stage.TRANSIT);
    if (!run.has(transit)) {
      return run.logs().stream().noneMatch(log -> log.has(transit)); // or --tag has left it out
    }
    return 2 * run.timeline(transit).count(time.span())
        < run.timeline(consumer.with(Stage.PREFETCH)).count(time.span());
  }

  /** If the logs have little healthy time, a long wait does not stand out as a {@link Stall}. */
  private boolean growsWithoutAStall(Occurrence time) {
    Timeline transit = run.timeline(time.finding().owner().with(Stage.TRANSIT));
    List<Step> steps = transit.steps(time.span());
    double wait = Timeline.quantile(steps, Step::maxMillis, 0.5);
    return wait >= Incidents.MIN_BACKLOG_MILLIS
        && wait >= 2 * steps.get(0).maxMillis()
        && wait < Timeline.unusualMillis(transit.steps());
  }

  /** Other keys pass quickly, while the messages behind a failing one have no latency yet. */
  private boolean hasStuckKey(Occurrence time) {
    SeriesName consumer = time.finding().owner();
    return FindingMeaning.of(time.finding()).orElseThrow() == FindingMeaning.HANDLERS_IDLE
        && time.span().end() >= run.timeline(consumer).span().end() - Incidents.SAME_TROUBLE_SECONDS
        && run.timeline(consumer.failures()).count(time.span().widenedBy(MIN_SECONDS)) > 0;
  }

  /**
   * In a rolling restart, the other instances can be busy for long although few messages wait. If
   * they handle 80 % of the earlier rate for 30 seconds, messages wait only about 6 seconds.
   */
  private boolean isMildLackOfInstances(Occurrence time) {
    Timeline calls = run.timeline(time.finding().owner());
    Span span = time.span();
    double rate = calls.expectedCount(span) / span.seconds();
    double behind = 0;
    for (Step step : calls.steps(span)) {
      behind += step.span().seconds() - calls.count(step.span()) / rate;
      if (1e3 * Math.abs(behind) >= Incidents.MIN_BACKLOG_MILLIS) {
        return false;
      }
    }
    return MissingInstances.during(instances, incident(time, "")).isPresent();
  }

  /** As in {@link Incidents}, but a backlog lasts longer than any of its messages waits. */
  private boolean recurs(Occurrence time, List<Occurrence> all) {
    long enough = Incidents.minRecurringBursts(run);
    return time.span().seconds() < MAX_RECURRING_SECONDS
        && all.stream()
                .filter(
                    each ->
                        each.finding().equals(time.finding())
                            && each.span().seconds() >= time.span().seconds() / 3)
                .limit(enough)
                .count()
            == enough;
  }

  private boolean followsLongJobs(Occurrence time) {
    Timeline calls = run.timeline(time.finding().owner());
    List<Step> steps = calls.steps(time.span().widenedBy(FindingPeriods.MAX_BREAK_SECONDS));
    double longest =
        steps.stream().mapToDouble(Step::maxMillis).max().orElse(Double.POSITIVE_INFINITY);
    double usual = Timeline.quantile(steps, Step::maxMillis, 0.5);
    return 1e3 * time.span().seconds() < Math.max(2 * longest, MIN_CALLS_IN_A_ROW * usual);
  }
}
