package io.floatvalve.internal.spi;

/** The ways to leave a failed message to RabbitMQ. */
public enum Rejection {
  /** The broker applies the dead-letter exchange of the queue, or deletes the message. */
  REJECT,
  /** A requeue with {@code basic.nack}, which the delivery limit ignores from RabbitMQ 4.3 on. */
  REQUEUE,
  /** A requeue with {@code basic.reject}, which always counts towards the delivery limit. */
  COUNTED_REQUEUE
}
