package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * The report's explanation of why messages were slow in a stage, with advice for the operator. In
 * the send queue, in transit and in the prefetch, a message only waits for something else. So this
 * class looks for another stage that was slow at the same time.
 *
 * <p>For example, if messages waited 2 s in the send queue while confirms took at least 1 s, the
 * advice is to look at the broker.
 *
 * @param evidence a space and a sentence about that stage; empty if there is none
 * @param advice empty for the tags of other tools
 * @param incident what messages waited for, if the logs show it
 */
record Cause(String evidence, String advice, @Nullable Incident incident) {
  /** Below this, not even a single handler is the limit. A log does not state the concurrency. */
  private static final double BUSY_HANDLERS = 0.7;

  static final String BROKER =
      "Look at the broker's disk, load, alarms and quotas, and at the network. A pause of the publisher's"
          + " process looks the same.";
  private static final String OUTAGE =
      "Look for a broker that was down or frozen, and for a lost or blocked connection.";
  private static final String CONSUMER =
      "a consumer that was paused, rate-limited, backing off or disconnected";
  static final String HANDLER =
      "Look at what the handler waits for, such as a database or another service.";

  private static final String BUSY =
      "If concurrency allows no more messages at once, they waited for the handler: raise concurrency, or make the handler faster. Otherwise, look for a slow broker or network, or "
          + CONSUMER
          + ".";

  Cause(String evidence, String advice) {
    this(evidence, advice, null);
  }

  Cause(Incident incident) {
    this("", incident.kind().advice, incident);
  }

  boolean isBusyHandler() {
    return advice.equals(BUSY);
  }

  boolean isBroker() {
    return advice.equals(BROKER) || advice.equals(OUTAGE);
  }

  /** Explains the steps in which a stage, or a sum of stages, was slow. */
  static Cause of(Recording run, List<Incident> incidents, SeriesName stage, List<Step> slow) {
    if (stage.stage().isEmpty()) {
      return new Cause("", "");
    }
    for (Incident each : incidents) {
      // Slow confirms explain other waits only by the stricter rules below.
      boolean applies =
          each.kind() == Incident.Kind.CONFIRMS
              ? !stage.isOfPublisher()
                  && Slowdown.followsConfirms(run, stage.with(Stage.HANDLER), each.span())
              : each.series().source().equals(stage.source())
                  && each.series().isOfPublisher() == stage.isOfPublisher();
      if (applies && each.explains(slow)) {
        return new Cause(each);
      }
    }
    if (stage.is(Stage.CONFIRM)) {
      return new Cause("", BROKER);
    }
    if (stage.is(Stage.HANDLER)) {
      return new Cause("", HANDLER);
    }
    if (stage.is(Stage.PREFETCH)) {
      return handlers(run, stage, slow)
          .orElse(new Cause("", "Look for retries, too little concurrency, or " + CONSUMER + "."));
    }
    if (stage.is(Stage.SEND_QUEUE) || stage.is(Stage.PUBLISH)) {
      return confirms(run, stage.with(Stage.CONFIRM), slow, Cause::delayedTheQueue)
          .or(() -> missingConfirms(run, stage.with(Stage.CONFIRM), slow))
          .orElse(
              new Cause(
                  "",
                  "Look at what kept messages from being sent: a rate limit, a lost or blocked"
                      + " connection, or a broker that confirms fewer than you publish."));
    }
    return anyConfirms(run, slow)
        .or(() -> anyOutage(run, slow))
        .or(() -> handlers(run, stage, slow))
        .orElse(
            new Cause(
                "", "Look for a slow broker or network, clocks that differ, or " + CONSUMER + "."));
  }

  private static Optional<Cause> anyConfirms(Recording run, List<Step> slow) {
    return run.names().stream()
        .filter(name -> name.is(Stage.CONFIRM))
        .flatMap(name -> confirms(run, name, slow, Cause::wasAsSlow).stream())
        .findFirst();
  }

  /** A time without confirms is an outage only if the publisher had messages that waited. */
  private static Optional<Cause> anyOutage(Recording run, List<Step> slow) {
    return run.names().stream()
        .filter(name -> name.is(Stage.PUBLISH) && waitedToo(run.timeline(name), slow))
        .flatMap(name -> missingConfirms(run, name.with(Stage.CONFIRM), slow).stream())
        .findFirst();
  }

  /** A publisher can reconnect after the consumer, and then logs its wait later. */
  private static boolean waitedToo(Timeline other, List<Step> slow) {
    return other.steps().stream()
        .anyMatch(
            wait ->
                slow.stream()
                    .allMatch(
                        step ->
                            wait.maxMillis() >= step.maxMillis() / 2
                                && step.waitedMostlyIn(wait.wholeWait())));
  }

  private static Optional<Cause> confirms(
      Recording run,
      SeriesName confirm,
      List<Step> slow,
      BiPredicate<Timeline, List<Step>> explains) {
    if (!run.has(confirm) || !explains.test(run.get(confirm).timeline(), slow)) {
      return Optional.empty();
    }
    String time = usualMax(run.get(confirm).timeline(), slow);
    String evidence =
        " Meanwhile, the slowest confirms for %s took about %s.".formatted(confirm.source(), time);
    return Optional.of(new Cause(evidence, BROKER));
  }

  /** A confirm that comes after its timeout, or never, leaves no latency. */
  private static Optional<Cause> missingConfirms(
      Recording run, SeriesName confirm, List<Step> slow) {
    if (!run.has(confirm) || slow.isEmpty()) {
      return Optional.empty();
    }
    // It must be all steps: the first one of a burst also follows a time without confirms.
    return run.get(confirm).timeline().gaps(run.span().end()).stream()
        .filter(gap -> slow.stream().allMatch(step -> step.waitedMostlyIn(gap)))
        .findFirst()
        .map(gap -> " No message of " + confirm.source() + " was confirmed from " + gap.describe())
        .map(evidence -> new Cause(evidence + ".", OUTAGE));
  }

  private static Optional<Cause> handlers(Recording run, SeriesName stage, List<Step> slow) {
    Timeline calls = run.timeline(stage.with(Stage.HANDLER));
    String evidence =
        " Meanwhile, the slowest calls of the handler took about " + usualMax(calls, slow);
    if (wasAsSlow(calls, slow)) {
      return Optional.of(new Cause(evidence + ".", HANDLER));
    }
    double running =
        slow.stream()
            .mapToDouble(step -> calls.messagesInStage(step.wholeWait()))
            .average()
            .orElse(0);
    if (running < BUSY_HANDLERS) {
      return Optional.empty();
    }
    evidence +=
        String.format(Locale.ROOT, ", and it worked on about %,.1f messages at once.", running);
    return Optional.of(new Cause(evidence, BUSY));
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
  private static String usualMax(Timeline other, List<Step> slow) {
    double millis = Timeline.quantile(slow, step -> other.maxMillis(step.wholeWait()), 0.5);
    return Html.millis(millis) + " ms";
  }
}
