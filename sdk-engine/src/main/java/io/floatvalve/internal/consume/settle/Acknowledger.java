package io.floatvalve.internal.consume.settle;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.Redeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;

/**
 * Ends a delivery: it acknowledges the message, removes it from the {@link UnsettledDeliveries},
 * and lets the messages start that have waited for it, such as the next one with the same key.
 */
public final class Acknowledger {
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final UnsettledDeliveries unsettled;
  private final KeyOrder keys;
  private final ConsumerStatistics statistics;

  public Acknowledger(ConsumerContext context, HeldMessages held, ConsumerStatistics statistics) {
    this.state = context.state();
    this.events = context.events();
    this.unsettled = held.unsettled();
    this.keys = held.keys();
    this.statistics = statistics;
  }

  /** Sends an acknowledgement. Caller must not hold the lock. Never throws. */
  Outcome sendAck(InboundDelivery d) {
    try {
      return !d.channel().isLost() && d.channel().link().ack(d.received())
          ? Outcome.ACKNOWLEDGED
          : Outcome.LOST;
    } catch (Throwable e) { // an unexpected exception of an adapter
      events.report(
          Event.Type.STALLED,
          d.describe() + " could not be acknowledged; the broker may redeliver it",
          e);
      return Outcome.LOST;
    }
  }

  /**
   * Acknowledges a message after its handler has ended: one whose retry, dead letter or reply is
   * confirmed, or one that is discarded.
   */
  public void acknowledgeAfterHandler(InboundDelivery d, Outcome outcome) {
    removeAfterHandler(d, sendAck(d) == Outcome.LOST ? Outcome.LOST : outcome);
  }

  public void removeAfterHandler(InboundDelivery d, Outcome outcome) {
    state.lock();
    try {
      remove(d, outcome);
      state.wakeWaitingThreads();
    } finally {
      state.unlock();
    }
    state.wake();
  }

  /**
   * Removes a delivery from {@code unsettled}, and counts its outcome. Sends nothing to the broker.
   * Messages that had to wait for this delivery can now be handled.
   */
  public void remove(InboundDelivery d, Outcome outcome) {
    assert state.isLocked();
    unsettled.remove(d, outcome);
    releaseKey(d);
    if (outcome == Outcome.DEAD_LETTERED || outcome == Outcome.DISCARDED) {
      statistics.recordKeyGivenUp(d);
    }
    for (InboundDelivery each : Redeliveries.removeFrom(d)) {
      unsettled.addReady(each);
    }
  }

  /** Lets the next message with the same key start. */
  public void releaseKey(InboundDelivery d) {
    InboundDelivery next = keys.release(d);
    if (next != null) {
      unsettled.addReady(next);
    }
  }
}
