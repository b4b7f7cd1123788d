package io.floatvalve.pulsar.internal.permits;

import java.util.List;
import org.apache.pulsar.client.api.Message;

/**
 * Measures and controls the queue in which Pulsar's client keeps the prefetched messages of one
 * consumer. Its size is the prefetch. The client enforces it with permits, each of which allows the
 * broker to send one message.
 *
 * <p>Unless the client has lost permits, the size is the sum of three numbers: the permits that the
 * broker has not used yet, {@link #unsentPermits}, and {@link #depth}. For example, if a queue of
 * size 100 holds 30 messages, and the client has not sent the permits for 20 messages that were
 * taken, the broker may send 50 more.
 *
 * <p>It also offers the other operations that depend on the version of the client, such as
 * replacing lost permits, requesting a redelivery and flushing acknowledgements. Thread-safe. No
 * method waits for the network.
 */
public sealed interface ReceiveQueue permits ResizableReceiveQueue, FixedReceiveQueue {

  /**
   * Returns the maximum number of messages in the queue, including messages that the broker may
   * still send.
   */
  int size();

  /** Returns how many messages are in the queue. */
  int depth();

  /** Returns the payload bytes in the queue. */
  long bytes();

  /**
   * Returns how many permits Pulsar's client has not sent to the broker yet. Negative after the
   * size was reduced.
   */
  int unsentPermits();

  /**
   * Returns whether Pulsar's client has granted the initial permits. It does so a moment after
   * subscribing. The queue must not be resized before that.
   */
  boolean hasInitialPermits();

  /** Returns whether Pulsar's client has closed the consumer and will not reconnect. */
  boolean isClosed();

  /**
   * Changes the size. A larger size applies at once. A smaller size may need several calls, because
   * permits that the broker already has cannot be taken back.
   *
   * @param target the new size, at least 1
   */
  void resize(int target);

  /**
   * Replaces permits that Pulsar's client has lost. Returns the number of new permits, which can be
   * higher than the number of lost permits; 0 if none were lost.
   */
  int replaceLostPermits();

  /** Returns whether a chunked message has partly arrived, if the client shows that. */
  default boolean hasIncompleteMessage() {
    return false;
  }

  /** Frees the chunks that have arrived. The consumer must be closed, so that no others follow. */
  default void dropIncompleteMessages() {}

  /** Replaces the permits of the chunks that Pulsar's client has discarded, if it shows them. */
  default void replacePermitsOfChunks(long nowNanos) {}

  /** Grants additional permits to the broker. Returns false if this is not possible. */
  boolean grant(int permits);

  /**
   * Sends the acknowledgements that Pulsar's client has collected. May block for the client's
   * acknowledgement delay.
   */
  void flushAcknowledgements();

  /** Asks the broker to redeliver these messages to any consumer of the subscription. */
  void redeliver(List<Message<byte[]>> messages);

  /** Runs a task as soon as the messages that are just arriving are in the queue. Does not wait. */
  void runWhenMessagesAreQueued(Runnable task);
}
