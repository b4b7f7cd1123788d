package io.floatvalve.internal.consume.container;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.spi.AddedDeadLetters.Scope;
import io.floatvalve.internal.spi.Rejection;

/** What Spring would do with a failed message, and from which scope on that needs a copy. */
enum SpringRequest implements FailureDecision.Request {
  /** Spring acknowledges the failed message by itself. */
  DROP_BY_ACK(Rejection.REJECT, Scope.ACKNOWLEDGED),
  /** Spring rejects the message by itself. */
  DROP_BY_REJECT(Rejection.REJECT, Scope.REJECTED),
  /** The application has asked for the reject. */
  REJECT(Rejection.REJECT, Scope.ALL),
  REQUEUE(Rejection.REQUEUE, Scope.ALL),
  COUNTED_REQUEUE(Rejection.COUNTED_REQUEUE, Scope.ALL);

  private final Rejection rejection;
  private final Scope scope;

  SpringRequest(Rejection rejection, Scope scope) {
    this.rejection = rejection;
    this.scope = scope;
  }

  static SpringRequest of(Rejection how) {
    return switch (how) {
      case REJECT -> REJECT;
      case REQUEUE -> REQUEUE;
      case COUNTED_REQUEUE -> COUNTED_REQUEUE;
    };
  }

  @Override
  public Rejection rejection() {
    return rejection;
  }

  Scope scope() {
    return scope;
  }
}
