package io.floatvalve.internal.consume.settle;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.InboundDelivery;

/** Chooses what becomes of a message after a failed attempt. It only decides, and never waits. */
public interface FailurePolicy {
  enum Action {
    RETRY,
    DEAD_LETTER,
    DISCARD,
    REJECT,
    REQUEUE
  }

  /** The reason goes into the log, and into a header of the dead letter. */
  record Choice(Action action, String reason) {}

  /** Is not asked about a postponed message or an outage, which use no attempt. */
  Choice choose(InboundDelivery d, FailureDecision decision);

  /** Chooses for a message that has no attempt left. */
  Choice giveUp(String reason);
}
