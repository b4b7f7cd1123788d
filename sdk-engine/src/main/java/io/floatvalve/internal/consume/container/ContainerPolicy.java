package io.floatvalve.internal.consume.container;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.settle.FailurePolicy;
import io.floatvalve.internal.consume.settle.RetryPolicy;
import io.floatvalve.internal.consume.state.InboundDelivery;

/**
 * Leaves a failed message to the broker, as Spring does, unless that would lose it. If the broker
 * would delete it, {@link DeadLetterCopies} stores a copy first. If a delivery limit would, retries
 * in memory also take the place of the requeues.
 */
public final class ContainerPolicy implements FailurePolicy {
  private final RetryPolicy usual;
  private final DeadLetterCopies copies;

  public ContainerPolicy(RetryPolicy usual, DeadLetterCopies copies) {
    this.usual = usual;
    this.copies = copies;
  }

  @Override
  public Choice choose(InboundDelivery d, FailureDecision decision) {
    if (!(decision.request() instanceof SpringRequest request)) {
      return usual.choose(d, decision);
    }
    String reason = decision.reason();
    if (decision.kind() == FailureDecision.Kind.REQUEUE) {
      return d.hasLastAttempt() && !copies.mayHaveFailedFor(d)
          ? usual.retryOrGiveUp(d, reason)
          : new Choice(Action.REQUEUE, reason);
    }
    if (d.channel().copies(request.scope(), d.received())) {
      return new Choice(Action.DEAD_LETTER, reason);
    }
    return new Choice(
        request == SpringRequest.DROP_BY_ACK ? Action.DISCARD : Action.REJECT, reason);
  }

  @Override
  public Choice giveUp(String reason) {
    return usual.giveUp(reason);
  }
}
