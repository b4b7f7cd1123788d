package io.floatvalve.rabbitmq.internal.prefetch;

/**
 * The ways in which an AMQP consumer can be replaced by one with another prefetch. Not every queue
 * lets two consumers receive messages at once, so {@link ConsumedQueue} chooses the way that is
 * safe for it. On some queues no way is safe, and the prefetch stays the same.
 */
public enum ConsumerReplacement {
  /** The new consumer receives messages before the old one is cancelled. */
  SIDE_BY_SIDE,
  /** The new consumer waits in line until the single active consumer is cancelled. */
  IN_LINE,
  /** The same, but a higher priority puts the new consumer before those of other processes. */
  FIRST_IN_LINE,
  /** The new consumer subscribes after the old one was cancelled. */
  CANCEL_FIRST,
  NEVER
}
