package io.floatvalve.internal.spi;

import io.floatvalve.Message;
import org.jspecify.annotations.Nullable;

/**
 * A message from the broker. Any thread may call {@link #message} and {@link #nativeMessage}; only
 * one thread at a time calls the other methods.
 */
public interface Received {
  /** Returns the message without the adapter's own headers. Returns the same object each time. */
  Message message();

  /** Returns the message object of the client library. */
  Object nativeMessage();

  /** Returns the queue or topic of the message. May be null if the consumer has only one. */
  default @Nullable String source() {
    return null;
  }

  /** Returns the partition of the Pulsar topic, from 0; -1 if there are no partitions. */
  default int partitionIndex() {
    return -1;
  }

  /** Returns the size of the payload in bytes. */
  int size();

  /** Returns what the message counts against a limit on memory: its payload and its headers. */
  default int bytes() {
    return size();
  }

  /** Returns the {@link System#nanoTime} at which the message arrived. */
  long arrivedNanos();

  /**
   * Returns the time at which the message was published, in milliseconds since 1970 by the
   * publisher's clock; 0 if unknown. A retry has the time of its original.
   */
  default long publishedMillis() {
    return 0;
  }

  /**
   * Returns the time at which the message was stored, in milliseconds since 1970 by the broker's
   * clock; 0 if unknown.
   */
  default long storedMillis() {
    return 0;
  }

  /**
   * Returns how many attempts to handle the message have failed, according to the header that the
   * adapter adds to a retry. 0 for the first attempt.
   */
  int attempts();

  /** Returns the {@link RepublishDetails#outageFailure} of a retry, or null. */
  default @Nullable String outageFailure() {
    return null;
  }

  /** Returns the {@link RepublishDetails#firstOutageFailure} of a retry, or null. */
  default @Nullable String firstOutageFailure() {
    return null;
  }

  /** Returns whether this is a retry, also one that has used no attempt. */
  default boolean isRetryCopy() {
    return attempts() > 0 || outageFailure() != null;
  }

  /**
   * Returns when the {@code deliverAfter} of this message ends, in milliseconds since 1970. Returns
   * 0 if it has none, or if the broker never delivers it early.
   */
  default long dueMillis() {
    return 0;
  }

  /** Returns whether the broker holds a message with {@link #dueMillis} until it is almost due. */
  default boolean isDelayedByBroker() {
    return false;
  }

  /** Returns how long a retry must still wait, if the broker has delivered it early; else 0. */
  default long nanosUntilDue() {
    return 0;
  }

  /**
   * Returns how often the broker has delivered the message, from 1; 0 if the broker does not count
   * deliveries.
   */
  int deliveryCount();

  /**
   * Returns whether the message may have been delivered before: the broker marks it as redelivered,
   * or it arrived after a reconnection.
   */
  boolean redelivered();

  /**
   * Returns whether the broker has given the message to another consumer. The engine then starts no
   * further attempt.
   */
  default boolean isRevoked() {
    return false;
  }

  /**
   * Returns an object that is equal for all deliveries of the same message, or null if the broker
   * does not identify messages (RabbitMQ). Called only for redelivered messages.
   */
  @Nullable Object identity();

  /** Like {@link #identity}, but messages with equal content may have equal results. */
  default @Nullable Object fingerprint() {
    return identity();
  }

  /** Returns the ids of the message for the log, never the payload. */
  String describe();
}
