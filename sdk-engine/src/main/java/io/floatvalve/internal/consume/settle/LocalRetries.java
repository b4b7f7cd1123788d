package io.floatvalve.internal.consume.settle;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.spi.RepublishDetails;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Keeps failed messages in memory until their next attempt, and creates the delivery for that
 * attempt. They stay unacknowledged meanwhile. A consumer that is closing requeues them instead.
 *
 * <p>A message waits here if the consumer is ordered, if the broker cannot store its retry, if its
 * retry has arrived before it is due, or if its reply could not be sent. So does a message whose
 * retry or dead letter must be published again.
 */
public final class LocalRetries {
  /**
   * A failed message that waits in memory.
   *
   * @param dueNanos the {@link System#nanoTime} at which the next attempt starts
   * @param copy the retry or dead letter to publish; null if the handler gets the original message
   *     again
   * @param tries the number of the next attempt to publish it, from 1
   */
  record Waiting(
      long dueNanos, InboundDelivery delivery, @Nullable RepublishDetails copy, int tries) {}

  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final KeyOrder keys;
  private final BackOffController backOff;
  private final Acknowledger acknowledger;
  private final PriorityQueue<Waiting> waiting = // guarded by the consumer's lock
      new PriorityQueue<>((a, b) -> Long.signum(a.dueNanos - b.dueNanos));
  private volatile long nextDueNanos; // of the first element of `waiting`
  private volatile boolean anyWaiting;

  public LocalRetries(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      Acknowledger acknowledger) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.keys = held.keys();
    this.backOff = backOff;
    this.acknowledger = acknowledger;
  }

  /** Lets a message wait, and counts the failed attempt. */
  void retryAfter(InboundDelivery d, long delayNanos) {
    InboundDelivery next = prepareRetry(d, FailureDecision.Kind.RETRY);
    if (next != null) {
      add(new Waiting(System.nanoTime() + delayNanos, next, null, 1));
    }
  }

  /** Lets a message wait for the end of an outage, without using an attempt. */
  void retryUncounted(InboundDelivery d) {
    prepareRetry(d, FailureDecision.Kind.BACK_OFF);
    state.wake();
  }

  /** Lets a message come again in the order of its key, without using an attempt. */
  void postpone(InboundDelivery d) {
    prepareRetry(d, FailureDecision.Kind.POSTPONE);
  }

  /** Keeps a message until {@link #startDue} returns it, so that it is republished once more. */
  void keepForRepublishing(InboundDelivery d, RepublishDetails copy, int tries, long delayNanos) {
    add(new Waiting(System.nanoTime() + delayNanos, d, copy, tries));
  }

  /** Returns true if a received retry is not due yet. It then waits in memory. */
  public boolean delayIfEarly(InboundDelivery d, long now) {
    assert state.isLocked();
    long nanos = d.received().nanosUntilDue();
    if (nanos > 0) {
      unsettled.changeStage(d, Stage.DELAYED);
      add(new Waiting(now + nanos, d, null, 1));
    }
    return nanos > 0;
  }

  /**
   * Creates the delivery for the next attempt. Returns null if the channel was lost, or if the
   * consumer closes and requeues the message.
   */
  private @Nullable InboundDelivery prepareRetry(InboundDelivery d, FailureDecision.Kind why) {
    state.lock();
    try {
      if (d.stage() == null) {
        return null;
      }
      if (!state.isClosing()) {
        // If only the reply has failed, the handler has used no attempt.
        InboundDelivery next =
            new InboundDelivery(
                d, why == FailureDecision.Kind.RETRY && !PendingOutput.hasFailed(d.output()));
        unsettled.replace(d, next, Stage.DELAYED);
        if (why == FailureDecision.Kind.BACK_OFF) {
          backOff.add(next);
          if (next.outage().keepsFailing()) {
            keys.markKeyAsFailing(next, unsettled);
          }
        } else if (why == FailureDecision.Kind.RETRY) {
          keys.markKeyAsFailing(next, unsettled);
        } else if (next.key() == null || keys.putBack(next) != null) {
          unsettled.addReady(next);
        }
        return next;
      }
      acknowledger.remove(d, Outcome.REQUEUED);
      state.wakeWaitingThreads();
    } finally {
      state.unlock();
    }
    d.channel().link().requeue(List.of(d.received()));
    return null;
  }

  private void add(Waiting entry) {
    state.lock();
    try {
      if (entry.delivery.stage() == null) {
        return; // the channel was lost, or the message was requeued
      }
      waiting.add(entry);
      updateNextRetry();
      state.hurryTimer();
    } finally {
      state.unlock();
    }
  }

  private void updateNextRetry() {
    Waiting first = waiting.peek();
    if (first != null) {
      nextDueNanos = first.dueNanos;
    }
    anyWaiting = first != null;
  }

  boolean isAnyWaiting() {
    return anyWaiting;
  }

  /** Forgets all waiting messages, because the channel was lost and the broker redelivers them. */
  void clear() {
    assert state.isLocked();
    waiting.clear();
    anyWaiting = false;
  }

  /**
   * Lets each message start whose delay has expired. Returns those that the caller must republish
   * instead.
   */
  List<Waiting> startDue(long now) {
    if (!anyWaiting || now - nextDueNanos < 0) {
      return List.of();
    }
    List<Waiting> copies = new ArrayList<>();
    boolean ready = false;
    state.lock();
    try {
      for (Waiting first = waiting.peek();
          first != null && now - first.dueNanos >= 0;
          first = waiting.peek()) {
        waiting.remove();
        if (first.delivery.stage() == null) {
          continue; // the channel was lost, or the message was requeued
        }
        if (first.copy == null) {
          unsettled.addDueRetry(first.delivery);
          ready = true;
        } else {
          copies.add(first);
        }
      }
      updateNextRetry();
    } finally {
      state.unlock();
    }
    if (ready) {
      state.wake();
    }
    return copies;
  }
}
