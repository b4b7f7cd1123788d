package io.floatvalve.internal.consume.settle;

import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RetryTurns;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.consume.state.Redeliveries;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.event.Printable;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Settles messages when the application is done with them. It passes those that have succeeded to
 * the {@link Acknowledger}, failed ones to the {@link FailureHandler}, and those that wait for
 * their output to {@link OutputConfirms}.
 *
 * <p>It also handles these cases:
 *
 * <ul>
 *   <li>If a handler does not end after its timeout, this class can retry the messages without
 *       waiting for it: see {@link TimedCall}.
 *   <li>If the channel has closed, its messages are only removed, and the broker redelivers them.
 *   <li>If the application calls a method such as {@code retry()} after the return of its handler
 *       has acknowledged the message, this class logs a warning, once for each consumer.
 * </ul>
 */
public final class DeliverySettler implements InboundDelivery.Settler {
  private static final Logger LOG = LoggerFactory.getLogger(Delivery.class);

  private final AtomicBoolean reportedLateCall = new AtomicBoolean();
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final UnsettledDeliveries unsettled;
  private final BackOffController backOff;
  private final PrefetchController prefetch;
  private final RetryTurns turns;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final FailureHandler failures;
  private final OutputConfirms outputs;

  public DeliverySettler(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      PrefetchController prefetch,
      RetryTurns turns,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      FailureHandler failures,
      OutputConfirms outputs) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.unsettled = held.unsettled();
    this.backOff = backOff;
    this.prefetch = prefetch;
    this.turns = turns;
    this.statistics = statistics;
    this.acknowledger = acknowledger;
    this.failures = failures;
    this.outputs = outputs;
  }

  @Override
  public ConsumerSettings settings() {
    return settings;
  }

  /**
   * Acknowledges a message. Must be called only after {@link InboundDelivery#tryDecide} has
   * returned true. Returns false if the channel was lost.
   */
  @Override
  public boolean acknowledge(InboundDelivery d) {
    Outcome outcome = acknowledger.sendAck(d);
    state.lock();
    try {
      if (d.inHandler()) {
        unsettled.countOutcomeInHandler(d, outcome);
      } else {
        recordPullLatency(d, null);
        acknowledger.remove(d, outcome);
      }
      state.wakeWaitingThreads();
    } finally {
      state.unlock();
    }
    state.wakeReceiver();
    return outcome == Outcome.ACKNOWLEDGED;
  }

  /**
   * Reports that a handler has thrown an exception although it had already settled the message, for
   * example with {@code ack}. The message is not retried.
   */
  @Override
  public void reportFailureOfSettledMessage(InboundDelivery d, Throwable failure) {
    events.report(
        Event.Type.HANDLER_FAILED,
        "the handler failed for "
            + d.describe()
            + " after the message was settled or its channel was lost; the exception causes no retry",
        failure);
  }

  /** Warns once for each consumer, because the same code makes this call for every message. */
  @Override
  public void reportLateCall(InboundDelivery d, String method) {
    if (reportedLateCall.compareAndSet(false, true)) {
      LOG.warn(
          "Consumer '{}': {}() was called after the handler had returned, and has no effect. The"
              + " return has already acknowledged {}, so it would be lost if its work failed now."
              + " To finish a message later, use startNonBlocking and return a future.",
          Printable.text(settings().name()),
          method,
          Printable.text(d.describe()));
    }
  }

  /**
   * Retries, dead-letters or discards a message, as {@code decision} says. If the handler is still
   * running, this happens after it has returned. Must be called only after {@link
   * InboundDelivery#tryDecide} has returned true. Returns false if the channel was lost.
   */
  @Override
  public boolean decide(InboundDelivery d, FailureDecision decision) {
    boolean immediately;
    state.lock();
    try {
      if (d.stage() == null || d.stage() == Stage.SETTLED_IN_HANDLER) {
        return false;
      }
      immediately = !d.inHandler();
      if (immediately) {
        recordPullLatency(d, decision);
      } else {
        d.setDecision(decision);
      }
    } finally {
      state.unlock();
    }
    if (immediately) {
      failures.execute(d, decision);
    }
    return true;
  }

  /**
   * Acknowledges the messages of a call that has ended, except those that have a decision or a
   * reply. A message is postponed if an earlier one with its key comes again.
   */
  public void acknowledgeUndecided(List<InboundDelivery> messages) {
    Set<KeyOrder.Key> stopped = null;
    for (int i = 0; i < messages.size(); i++) {
      InboundDelivery d = messages.get(i);
      if (stopped != null && stopped.contains(d.key())) {
        if (d.tryDecide() || d.comesAgain()) {
          d.setDecision(FailureDecision.POSTPONED);
        }
      } else if (d.tryDecideByReturn()) {
        if (!d.awaitsOutput()) {
          d.acknowledgementSent(acknowledger.sendAck(d));
        }
      } else if (d.key() != null && d.comesAgain()) {
        stopped = stopped == null ? new HashSet<>() : stopped;
        stopped.add(d.key());
      }
    }
  }

  /** Must be called when a handler has returned a stage that completes later. */
  public void handlerLeftThread(List<InboundDelivery> messages) {
    messages.forEach(unsettled::leaveThread);
  }

  private void recordPullLatency(InboundDelivery d, @Nullable FailureDecision decision) {
    if (settings.pulls()) {
      long now = System.nanoTime();
      recordHandlerTime(d, decision, now);
      statistics.recordHandled(d, decision, now, now);
      turns.pulledMessageSettled(d, now);
    }
  }

  private void recordHandlerTime(InboundDelivery d, @Nullable FailureDecision decision, long now) {
    if (decision != null && decision.kind() == FailureDecision.Kind.BACK_OFF) {
      prefetch.recordOutageCall(now - d.startedNanos());
    } else {
      prefetch.recordHandlerTime(now - d.startedNanos(), now);
    }
  }

  /**
   * Must be called when a handler is done with a message. If {@code d.decision()} is set, the
   * caller must afterwards pass it to the {@link FailureHandler}.
   */
  public void handlerDone(InboundDelivery d, long now) {
    recordHandlerTime(d, d.decision(), now);
    callEnded(d, now, now);
  }

  /** Like {@link #handlerDone}, for a call whose handler has been free since it has returned. */
  void callEnded(InboundDelivery d, long freedNanos, long now) {
    assert state.isLocked();
    unsettled.leaveHandler(d);
    statistics.recordHandled(d, d.decision(), freedNanos, now);
    Outcome outcome = d.outcome();
    if (outcome != null) {
      acknowledger.remove(d, outcome);
    } else if (d.stage() == Stage.SETTLED_IN_HANDLER) {
      acknowledger.remove(
          d, Outcome.LOST); // does not count LOST, because the real outcome was already counted
    } else {
      awaitOutputIfAny(d);
    }
    if (state.isStopped()) {
      state.wakeWaitingThreads();
    }
  }

  /**
   * The next call does not wait for a round trip on Spring's connection, except for a named dead
   * letter.
   */
  private void awaitOutputIfAny(InboundDelivery d) {
    PendingOutput output = d.output();
    if (output == null) {
      return;
    }
    boolean reported = settings.handler().reportsItsOutput();
    if (reported && d.decision() != null && !d.comesAgain()) {
      // Before the message is given up, the broker must confirm what the call has sent.
      output.decideAfterConfirm(d.decision());
      d.setDecision(null);
    } else if (!d.awaitsOutput()) {
      return;
    }
    FailureDecision after = output.decisionAfterConfirm();
    if (output.isRoundTrip()
        || (reported && (after == null || after.kind() == FailureDecision.Kind.REJECT))) {
      acknowledger.releaseKey(d);
      d.forgetKey();
    }
    outputs.await(d, output);
  }

  /**
   * Stops waiting for a handler that does not end, and executes the decisions about its messages.
   * Not for an ordered consumer, because the next message of a key must wait for the handler.
   */
  @Override
  public void abandon(List<InboundDelivery> messages) {
    List<InboundDelivery> replacements = new ArrayList<>();
    state.lock();
    try {
      for (InboundDelivery d : messages) {
        if (d.inHandler() && !d.isAbandoned()) {
          d.abandon();
          Redeliveries.removeFrom(d).forEach(unsettled::addReady);
          if (d.stage() == Stage.HANDLING && d.decision() != null) {
            replacements.add(createReplacement(d));
          }
        }
      }
      backOff.recordResults(replacements, messages.get(0).startedNanos(), System.nanoTime());
    } finally {
      state.unlock();
    }
    replacements.forEach(each -> failures.execute(each, Objects.requireNonNull(each.decision())));
    state.wake();
  }

  /** Moves the decision of an abandoned call to a new delivery, which need not wait for it. */
  private InboundDelivery createReplacement(InboundDelivery d) {
    InboundDelivery replacement = new InboundDelivery(d, false);
    boolean unused = replacement.tryDecide();
    replacement.setDecision(d.decision());
    d.setDecision(null);
    unsettled.passOn(d, replacement);
    return replacement;
  }

  /**
   * Removes all deliveries from {@code unsettled}, because the channel was lost. Their messages can
   * no longer be acknowledged, and the broker redelivers them.
   */
  public void settleAllAsLost() {
    assert state.isLocked();
    failures.clear();
    outputs.clear();
    InboundDelivery next;
    for (InboundDelivery d = unsettled.oldest(); d != null; d = next) {
      next = d.next();
      d.tryDecide();
      var unused = Redeliveries.removeFrom(d);
      if (d.inHandler()) {
        unsettled.countOutcomeInHandler(d, Outcome.LOST);
      } else {
        acknowledger.remove(d, Outcome.LOST);
      }
    }
    state.wakeWaitingThreads();
  }
}
