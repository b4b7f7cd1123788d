package io.floatvalve.internal.consume.settle;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;

/**
 * The usual {@link FailurePolicy}. By default, a message is retried until it succeeds. With {@code
 * deadLetter} or {@code discardFailed}, it is dead-lettered or discarded after {@code maxAttempts}.
 * The remaining attempts are skipped if the handler calls {@code deadLetter} or {@code discard}, or
 * if {@code noRetryOn} matches. A message that cannot be decoded is dead-lettered at once if {@code
 * deadLetter} is set.
 */
public final class RetryPolicy implements FailurePolicy {
  private final ConsumerSettings settings;

  public RetryPolicy(ConsumerSettings settings) {
    this.settings = settings;
  }

  @Override
  public Choice choose(InboundDelivery d, FailureDecision decision) {
    String reason = decision.reason();
    return switch (decision.kind()) {
      case RETRY, POSTPONE, BACK_OFF -> retryOrGiveUp(d, reason);
      case DEAD_LETTER -> new Choice(Action.DEAD_LETTER, reason);
      case UNREADABLE ->
          settings.deadLetter() == null
              ? retryOrGiveUp(d, reason)
              : new Choice(Action.DEAD_LETTER, reason);
      case GIVE_UP -> giveUp("not retried: " + reason);
      case DISCARD -> new Choice(Action.DISCARD, reason);
      case REJECT -> new Choice(Action.REJECT, reason);
      case REQUEUE -> new Choice(Action.REQUEUE, reason);
    };
  }

  public Choice retryOrGiveUp(InboundDelivery d, String reason) {
    return d.attempt() < d.maxAttempts()
        ? new Choice(Action.RETRY, reason)
        : giveUp("attempt " + d.attempt() + " of " + settings.maxAttempts() + " failed: " + reason);
  }

  @Override
  public Choice giveUp(String reason) {
    boolean kept = settings.deadLetter() != null || settings.addsDeadLetters();
    return new Choice(kept ? Action.DEAD_LETTER : Action.DISCARD, reason);
  }
}
