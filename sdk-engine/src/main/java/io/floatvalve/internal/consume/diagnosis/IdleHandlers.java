package io.floatvalve.internal.consume.diagnosis;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.receive.ChannelPoller;
import io.floatvalve.internal.consume.receive.MessageSelector;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.consume.statistics.MissingKeys;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Observation;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Creates the finding {@code handlers-idle}, which explains why a consumer is slow although it has
 * free handlers: its messages wait behind a few busy keys, or a limit keeps it from receiving more.
 *
 * <p>It is reported when at least a quarter of the handlers have been free for 3 seconds for one of
 * these reasons. For example, with {@code orderedBy} and 16 handlers, a backlog that has only two
 * keys leaves 14 handlers free. It is not reported with {@code ordered()}, for a pull consumer, or
 * while the consumer is paused, backs off or uses up its rate limit. Waits for retries are normal
 * for up to a minute, unless they fill a limit, or the keys are also overloaded between the
 * retries.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class IdleHandlers {
  private static final long LASTING_NANOS = 3_000_000_000L;
  private static final long LONG_WAIT_NANOS = 60_000_000_000L;
  private static final int MANY_BLOCKED = 10;

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final KeyOrder keys;
  private final WaitingDeliveries waiting;
  private final BackOffController backOff;
  private final RunningCalls calls;
  private final PrefetchController prefetch;
  private final MissingKeys missingKeys;
  private final ChannelPoller poller;
  private final MessageSelector selector;
  private long mayBeFullNanos; // each acknowledgement frees a place in the prefetch for a moment
  private long sinceNanos;
  private long sampledNanos;
  private long overloadedNanos; // how much of the time since then was not due to failures
  private long unlimitedNanos; // grows while they are idle, and shrinks if a rate limit is why
  private boolean hadReady; // at the last sample
  private int free; // 0 if the handlers are not idle

  public IdleHandlers(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      RunningCalls calls,
      PrefetchController prefetch,
      MissingKeys missingKeys,
      ChannelPoller poller,
      MessageSelector selector) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.keys = held.keys();
    this.waiting = held.waiting();
    this.backOff = backOff;
    this.calls = calls;
    this.prefetch = prefetch;
    this.missingKeys = missingKeys;
    this.poller = poller;
    this.selector = selector;
    this.mayBeFullNanos = System.nanoTime() - LASTING_NANOS;
  }

  /** {@code observation} is null unless the consumer is started and has a channel. */
  void sample(long now, @Nullable Observation observation) {
    assert state.isLocked();
    if (observation == null
        || settings.pulls()
        || state.isStopped()
        || backOff.rule().isReduced(now)) {
      record(now, 0, 0);
    } else {
      record(now, settings.concurrency() - calls.count(), observation.waiting());
    }
  }

  /** Records how many handlers could start now, and how many messages wait in the channel. */
  private void record(long now, int freeHandlers, int buffered) {
    if (settings.prefetch() == 0
        || unsettled.unacknowledged() >= settings.prefetch()
        || poller.isAtLimit()) {
      mayBeFullNanos = now;
    }
    if (free == 0) {
      sinceNanos = now;
      overloadedNanos = 0;
    } else if (now - sinceNanos >= LASTING_NANOS && !areOnlyRetriesWaiting(now)) {
      overloadedNanos = LASTING_NANOS; // the next failure must not interrupt the finding
    } else if (overloadedNanos < LASTING_NANOS && !areMostBehindFailures()) {
      overloadedNanos += now - sampledNanos;
    }
    long passed = now - sampledNanos;
    long change = isOnlyRateLimited(now, buffered) ? -passed / 4 : passed;
    unlimitedNanos = free == 0 ? 0 : Math.max(0, Math.min(LASTING_NANOS, unlimitedNanos + change));
    sampledNanos = now;
    boolean messagesWait =
        settings.ordering() != Ordering.TOTAL
            && !hasReady(now)
            && 2 * unsettled.count(Stage.EARLY) <= waiting.blocked() // these have their own finding
            && ((keys.isAnyBusy() && waiting.blocked() >= MANY_BLOCKED)
                || (poller.stoppedAtLimit() && buffered > 0 && !doMostAwaitConfirms()));
    free = messagesWait && 4 * freeHandlers >= settings.concurrency() ? freeHandlers : 0;
  }

  /**
   * The next message of a key is ready for a moment before a handler takes it. One sample that
   * meets this moment must not interrupt the finding.
   */
  private boolean hasReady(long now) {
    boolean before = hadReady;
    hadReady = selector.hasReady();
    return hadReady && (before || now - sinceNanos < LASTING_NANOS);
  }

  /** Behind many blocked messages, the next one waits for the rate limit in the channel. */
  private boolean isOnlyRateLimited(long now, int buffered) {
    return buffered > 0 && !poller.isAtLimit() && prefetch.nanosUntilPollIsUseful(now) > 0;
  }

  Optional<Finding> finding(long now, boolean isKeyBlocked) {
    if (free == 0
        || now - sinceNanos < LASTING_NANOS
        || unlimitedNanos < LASTING_NANOS / 2
        || (!isKeyBlocked && areOnlyRetriesWaiting(now))) {
      return Optional.empty();
    }

    List<String> evidence = new ArrayList<>();
    evidence.add("handlers have been free for " + time(Duration.ofNanos(now - sinceNanos)));
    if (poller.isAtLimit()) {
      evidence.add("the consumer has reached its limit, and receives no further messages");
    }
    Cause cause = cause(now - mayBeFullNanos < LASTING_NANOS ? prefetch.remedy() : null);
    String problem =
        free + " of " + settings.concurrency() + " handlers are free, because " + cause.text;
    return Optional.of(new Finding("handlers-idle", problem, evidence, cause.remedy));
  }

  private boolean areOnlyRetriesWaiting(long now) {
    InboundDelivery oldest = unsettled.oldest();
    boolean waitsLong =
        keys.withWaitingMessages() > 0
            && oldest != null
            && now - oldest.receivedNanos() >= LONG_WAIT_NANOS;
    return areMostDelayed() && overloadedNanos < LASTING_NANOS && !waitsLong && !poller.isAtLimit();
  }

  private boolean areMostBehindFailures() {
    return areMostDelayed() && 2 * keys.waitingBehindWorkingKeys() < waiting.blocked();
  }

  /** A message that has waited behind a failed one stays delayed after that one has succeeded. */
  private boolean areMostDelayed() {
    return 2 * unsettled.count(Stage.DELAYED) > waiting.blocked();
  }

  /** The broker's confirms then set the pace, and a higher limit would not help. */
  private boolean doMostAwaitConfirms() {
    return unsettled.count(Stage.CONFIRMING)
        > unsettled.count(Stage.HANDLING) + unsettled.count(Stage.DELAYED);
  }

  private record Cause(String text, String remedy) {}

  private Cause cause(@Nullable String prefetchRemedy) {
    int busyKeys = keys.withWaitingMessages();
    if (busyKeys == 0) {
      String limit = settings.prefetch() == 0 ? "memoryLimit" : "prefetch or memoryLimit";
      return new Cause(
          "the messages that are in handlers or wait for a retry fill " + limit,
          "raise " + limit + " if the heap allows it");
    }
    if (missingKeys.areAllMissing()) {
      return new Cause("no message has a key for orderedBy", MissingKeys.REMEDY);
    }
    return new Cause(
        waiting.blocked() + " messages wait behind " + count(busyKeys, "key"),
        (prefetchRemedy != null ? prefetchRemedy + ", so that other keys can pass; or " : "")
            + (areMostBehindFailures()
                ? "remove the cause of the failures, dead-letter a message that keeps failing, or use finer keys"
                : "make the handler faster for these keys, or use finer keys"));
  }
}
