package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * Explains a {@link Stall}. In the send queue, in transit and in the prefetch, a message only waits
 * for something else. So this class looks for what else was wrong at the same time.
 *
 * <p>For example, if messages waited 8 s in the send queue while confirms took at least 4 s, the
 * cause is the broker or the network.
 *
 * <p>Latencies cannot tell a slow network from a slow broker or a quota. Without the publisher's
 * logs, all three appear only as a stall in transit.
 *
 * @param slow the steps with at least half of the longest wait
 */
record Cause(Recording run, Stall stall, SeriesName stage, List<Step> slow) {
  /** Below this, not even a single handler is the limit. A log does not state the concurrency. */
  private static final double BUSY_HANDLERS = 0.7;

  private static final String CONSUMER =
      "a consumer that was paused, rate-limited, backing off or disconnected.";
  private static final String BUSY =
      "If concurrency allows no more messages at once, they waited for the handler: raise concurrency, or make the handler faster. Otherwise, look for a slow broker or network, or "
          + CONSUMER;

  /** Returns one of the known incidents, or a new one. */
  static Incident of(Recording run, List<Incident> known, Stall stall) {
    SeriesName stage = mainPart(run, stall);
    List<Step> slow =
        run.timeline(stage).steps(stall.span()).stream()
            .filter(step -> step.maxMillis() >= stall.maxMillis() / 2)
            .toList();
    Cause cause = new Cause(run, stall, stage, slow);
    return known.stream()
        .filter(cause::isExplainedBy)
        .findFirst()
        .orElseGet(cause::fromOtherStages)
        .withWait(stall.stage(), stall.maxMillis());
  }

  private static SeriesName mainPart(Recording run, Stall stall) {
    ToDoubleFunction<SeriesName> millis = name -> run.timeline(name).maxMillis(stall.span());
    Stream<SeriesName> parts = Stream.empty();
    if (stall.stage().equals(SeriesName.PLANNED)) {
      parts =
          Stream.of("publisher.send_queue", "consumer.transit", "consumer.prefetch")
              .map(SeriesName::of);
    } else if (stall.stage().is(Stage.PUBLISH)) {
      parts = Stream.of(Stage.SEND_QUEUE, Stage.CONFIRM).map(stall.stage()::with);
    }
    return parts
        .max(Comparator.comparingDouble(millis))
        .filter(part -> millis.applyAsDouble(part) >= stall.maxMillis() / 2)
        .orElse(stall.stage());
  }

  private boolean isExplainedBy(Incident incident) {
    if (!incident.span().overlaps(stall.span())
        || stall.interrupts(incident, run)
        || FailureIncidents.isQuickDecoding(run::timeline, incident)) {
      return false;
    }
    return switch (incident.kind()) {
      case PAUSE, RESTART ->
          incident.owner().hasSameOwner(stage)
              && incident.explains(slow)
              && stall.maxMillis() >= 1e3 * incident.span().seconds() / 2;
      case FAILURES, UNDECODABLE, HANDLER ->
          incident.owner().hasSameOwner(stage)
              && (incident.explains(slow) || incident.covers(stall.span()));
      case BROKER ->
          !stage.isOfPublisher() && incident.explains(slow) && handlerWaitedFor(incident);
      default -> false;
    };
  }

  private boolean handlerWaitedFor(Incident confirms) {
    SeriesName handler = stage.with(Stage.HANDLER);
    Slowdown calls = Slowdown.of(run.timeline(handler), confirms.span());
    return calls.isClear(handler) && calls.waitsForConfirms(run::timeline, run.names());
  }

  private Incident fromOtherStages() {
    if (stage.stage().isEmpty()) {
      return unknown("");
    }
    if (stage.is(Stage.PREFETCH)) {
      return handlers().orElse(unknown("Look for retries, too little concurrency, or " + CONSUMER));
    }
    if (stage.isOfPublisher()) {
      SeriesName confirm = stage.with(Stage.CONFIRM);
      boolean isBurst = run.timeline(confirm).isBurst(stall.span());
      return confirms(confirm, isBurst ? Cause::wasAsSlow : Cause::delayedTheQueue)
          .or(() -> isBurst ? Optional.empty() : missingConfirms(confirm))
          .orElseGet(this::unknownOfPublisher);
    }
    return anyConfirms()
        .or(this::anyOutage)
        .or(this::handlers)
        .orElse(unknown("Look for a slow broker or network, clocks that differ, or " + CONSUMER));
  }

  private Incident incident(Kind kind, String measured) {
    return new Incident(kind, stage, stall.span(), measured);
  }

  private Incident unknown(String advice) {
    return incident(
            Kind.UNKNOWN,
            stage.stage().isEmpty() ? "" : "the stage " + stage.shortLabel() + " was slow")
        .advising(advice);
  }

  private Incident unknownOfPublisher() {
    return stage.is(Stage.PUBLISH) && OutboxIncidents.heldMessages(run, stage, stall.span())
        ? incident(Kind.UNKNOWN, "the wait was in the outbox")
            .advising(
                "A short wait in the outbox is normal when another instance takes over, and after a burst or a long transaction. Otherwise, look for a slow database or an exhausted connection pool.")
        : unknown(
            "Look at what kept messages from being sent: a rate limit, a lost or blocked connection, or a broker that confirms fewer than you publish.");
  }

  private Optional<Incident> anyConfirms() {
    return run.names().stream()
        .filter(name -> name.is(Stage.CONFIRM))
        .flatMap(name -> confirms(name, Cause::wasAsSlow).stream())
        .findFirst();
  }

  /** A time without confirms is an outage only if the publisher had messages that waited. */
  private Optional<Incident> anyOutage() {
    return run.names().stream()
        .filter(name -> name.is(Stage.PUBLISH) && waitedToo(run.timeline(name)))
        .filter(name -> !run.timeline(name).isBurst(stall.span()))
        .flatMap(name -> missingConfirms(name.with(Stage.CONFIRM)).stream())
        .findFirst();
  }

  /** A publisher can reconnect after the consumer, and then logs its wait later. */
  private boolean waitedToo(Timeline other) {
    return other.steps(stall.span().widenedBy(stall.span().seconds() + 60)).stream()
        .anyMatch(
            wait ->
                slow.stream()
                    .allMatch(
                        step ->
                            wait.maxMillis() >= step.maxMillis() / 2
                                && step.waitedMostlyIn(wait.wholeWait())));
  }

  private Optional<Incident> confirms(
      SeriesName confirm, BiPredicate<Timeline, List<Step>> explains) {
    Timeline confirms = run.timeline(confirm);
    return explains.test(confirms, slow)
        ? Optional.of(
            incident(Kind.BROKER, "the slowest confirms took about " + usualMax(confirms)))
        : Optional.empty();
  }

  /**
   * A confirm that comes after its timeout, or never, leaves no latency. But the broker cannot
   * confirm what is still in an outbox, so there only findings show an outage.
   */
  private Optional<Incident> missingConfirms(SeriesName confirm) {
    // It must be all steps: the first one of a burst also follows a time without confirms.
    return run.timeline(confirm).gaps(run.span().end()).stream()
        .filter(gap -> !slow.isEmpty() && slow.stream().allMatch(step -> step.waitedMostlyIn(gap)))
        .filter(gap -> !OutboxIncidents.heldMessages(run, confirm, gap))
        .findFirst()
        .map(
            gap ->
                incident(
                        Kind.BROKER,
                        "nothing was confirmed for " + Durations.ofSeconds(gap.seconds()))
                    .advising(
                        "Look for a broker that was down or frozen, and for a lost or blocked connection."));
  }

  private Optional<Incident> handlers() {
    SeriesName handler = stage.with(Stage.HANDLER);
    Timeline calls = run.timeline(handler);
    if (wasAsSlow(calls, slow)
        && calls.maxMillis(stall.span()) >= 3 * calls.usualMaxApartFrom(stall.span())) {
      return Optional.of(incident(Kind.HANDLER, "the slowest calls took about " + usualMax(calls)));
    }
    double running =
        slow.stream()
            .mapToDouble(step -> calls.messagesInStage(step.wholeWait()))
            .average()
            .orElse(0);
    if (running < BUSY_HANDLERS || stall.isStandstill(calls)) {
      return Optional.empty();
    }
    Slowdown change = Slowdown.of(calls, stall.span());
    String busy =
        (change.isClear(handler) ? change.compare(handler, change.during().mean()) + "; " : "")
            + String.format(Locale.ROOT, "about %,.1f messages were in handlers at once", running);
    return Traffic.during(run, handler, stall.span())
        .or(() -> Optional.of(incident(Kind.UNKNOWN, busy).advising(BUSY)));
  }

  /** Returns whether another stage was at least half as slow in most of the steps. */
  private static boolean wasAsSlow(Timeline other, List<Step> slow) {
    return reached(other, slow, step -> step.maxMillis() / 2);
  }

  /** If confirms become slow, a message in the send queue waits for several of them in a row. */
  private static boolean delayedTheQueue(Timeline confirms, List<Step> slow) {
    double unusual = Timeline.unusualMillis(confirms.steps());
    return wasAsSlow(confirms, slow)
        || reached(confirms, slow, step -> Math.max(unusual, step.maxMillis() / 10));
  }

  private static boolean reached(Timeline other, List<Step> slow, ToDoubleFunction<Step> millis) {
    return Timeline.most(
        slow, step -> other.maxMillis(step.wholeWait()) >= millis.applyAsDouble(step));
  }

  /** Returns the median of the maxima, so that one peak does not stand for a whole day. */
  private String usualMax(Timeline other) {
    double millis = Timeline.quantile(slow, step -> other.maxMillis(step.wholeWait()), 0.5);
    return Durations.ofMillis(millis);
  }
}
