package io.floatvalve.rabbitmq.internal.delivery;

/**
 * Whose handler a consumer feeds. The rest of the adapter never asks for the kind itself, so these
 * methods list all that differs here for a switched {@code @RabbitListener}.
 */
public enum ConsumerKind {
  OWN,
  SWITCHED_LISTENER;

  /** A Spring application may have its own queue with the name of a retry queue. */
  public boolean mayUseRetryQueue() {
    return this == OWN;
  }

  /** Returns whether crashes are counted although there is no retry queue. */
  public boolean alwaysCountsCrashes() {
    return this == SWITCHED_LISTENER;
  }

  /** Returns whether failed messages get copies if the application has named no destination. */
  public boolean mayAddDeadLetters() {
    return this == SWITCHED_LISTENER;
  }

  /** Spring reads a stream from its end. */
  public boolean needsStreamOffset() {
    return this == OWN;
  }

  /** A listener replaces its consumers when its concurrency changes, which deletes such a queue. */
  public boolean keepsAutoDeleteQueues() {
    return this == OWN;
  }

  /** A listener with one consumer is ordered without having asked for it. */
  public boolean isOrderedOnlyOnRequest() {
    return this == OWN;
  }

  /** Returns whether a prefetch that cannot adapt is at least the one of Spring's container. */
  public boolean keepsPrefetchOfSpring() {
    return this == SWITCHED_LISTENER;
  }
}
