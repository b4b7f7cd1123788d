package io.floatvalve.internal.consume.settle;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import java.time.Duration;
import java.util.Objects;

/**
 * Takes each message whose attempt has failed, asks the {@link FailurePolicy} what becomes of it,
 * and lets the {@link FailureActions} do that.
 *
 * <p>After an exception that matches {@code backOffOn}, the message is retried whatever the policy
 * is, and the failure uses no attempt until {@code maxOutage} has passed. Through the retry queue,
 * it can reach an instance that is healthy.
 */
public final class FailureHandler {
  /** Stores a dead letter, and then settles its original. */
  public interface DeadLetterStore {
    void store(InboundDelivery d, FailureDecision decision, String reason);
  }

  private static final long RETRY_NANOS = 1_000_000_000L;

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final ConsumerTimer timer;
  private final ConsumerStatistics statistics;
  private final LocalRetries retries;
  private final FailureRepublisher republisher;
  private final FailurePolicy policy;
  private final FailureActions actions;
  private final DeadLetterStore deadLetters;

  public FailureHandler(
      ConsumerContext context,
      ConsumerStatistics statistics,
      LocalRetries retries,
      FailureRepublisher republisher,
      FailurePolicy policy,
      FailureActions actions,
      DeadLetterStore deadLetters) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.timer = context.timer();
    this.statistics = statistics;
    this.retries = retries;
    this.republisher = republisher;
    this.policy = policy;
    this.actions = actions;
    this.deadLetters = deadLetters;
  }

  /** Must be called after the handler has returned. Caller must not hold the lock. */
  public void execute(InboundDelivery d, FailureDecision decision) {
    state.hurryTimer();
    countFailedAttempt(d, decision);
    if (d.channel().isLost()) {
      actions.reportFailure(
          d, decision, "the channel was lost, so the broker redelivers the message");
    } else if (decision.kind() == FailureDecision.Kind.POSTPONE) {
      retries.postpone(d);
    } else if (decision.kind() == FailureDecision.Kind.BACK_OFF) {
      backOff(d, decision);
    } else {
      carryOut(policy.choose(d, decision), d, decision);
    }
  }

  private void carryOut(FailurePolicy.Choice choice, InboundDelivery d, FailureDecision decision) {
    switch (choice.action()) {
      case RETRY -> actions.retry(d, decision);
      case DEAD_LETTER -> deadLetters.store(d, decision, choice.reason());
      case DISCARD -> actions.discard(d, decision, choice.reason());
      case REJECT -> actions.reject(d, decision);
      case REQUEUE -> actions.requeue(d, decision);
    }
  }

  private void backOff(InboundDelivery d, FailureDecision decision) {
    actions.reportFailure(
        d, decision, "backOffOn applies, so it does not count towards maxAttempts");
    if (d.outage().keepsFailing()) { // in an outage, no single key is the cause
      statistics.recordBlockedKey(d, decision, d.outage().delayNanos());
    }
    actions.retryUncounted(d, Objects.requireNonNullElse(decision.delay(), Duration.ZERO));
  }

  private void countFailedAttempt(InboundDelivery d, FailureDecision decision) {
    if (!decision.isFailedAttempt()) {
      return;
    }
    Failing.Source source =
        d.keyFailure() != null
            ? Failing.Source.KEY_FUNCTION
            : decision.kind() == FailureDecision.Kind.UNREADABLE
                ? Failing.Source.CODEC
                : Failing.Source.HANDLER;
    statistics.countFailedAttempt(actions.delayOf(d, decision).toNanos(), source, decision.cause());
  }

  public void executeLater(InboundDelivery d, FailureDecision decision) {
    timer.runAfter(() -> execute(d, decision), RETRY_NANOS);
  }

  /** Lets a request wait until its reply is sent again. */
  void retryReply(InboundDelivery d, int failures, long usualDelayNanos, String failure) {
    if (!settings.handler().repliesAnywhere()) {
      retries.retryAfter(d, usualDelayNanos);
    } else if (failures < Math.max(2, d.maxAttempts())) {
      // The first attempt shares its channel, which another reply may have closed.
      events.report(
          Event.Type.HANDLER_FAILED,
          "the reply to " + d.describe() + " is sent again later, because " + failure,
          null);
      retries.retryAfter(d, settings.delayAfter(failures).toNanos());
    } else {
      String reason = "attempt " + failures + " to send its reply failed: " + failure;
      carryOut(
          policy.giveUp(reason),
          d,
          new FailureDecision(FailureDecision.Kind.GIVE_UP, null, reason, null));
    }
  }

  /** Forgets all waiting messages, because the channel was lost and the broker redelivers them. */
  void clear() {
    retries.clear();
    republisher.clear();
  }

  /** Retries all waiting messages immediately, instead of after their delays. */
  public void skipDelays() {
    startDueAttempts(System.nanoTime() + Long.MAX_VALUE / 2);
  }

  /**
   * Starts the next attempt for each waiting message whose delay has expired. Called by the timer.
   */
  public void startDueAttempts(long now) {
    for (LocalRetries.Waiting each : retries.startDue(now)) {
      republisher.republish(each.delivery(), Objects.requireNonNull(each.copy()), each.tries());
    }
  }
}
