package io.floatvalve.rabbitmq.internal.retry;

import io.floatvalve.rabbitmq.internal.topology.QueueType;

/** What the broker has said about the queue that has the name of a consumer's retry queue. */
public record RetryQueue(String name, QueueType type, Owner owner) {
  public enum Owner {
    /** It has Floatvalve's arguments, or the application has chosen its name. */
    FLOATVALVE,
    /** Its arguments show that it is a delay queue. */
    OTHERS,
    /** Only its messages can show whom it serves. */
    UNKNOWN
  }
}
