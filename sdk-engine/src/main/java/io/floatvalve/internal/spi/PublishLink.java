package io.floatvalve.internal.spi;

import io.floatvalve.Message;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Publishes messages through an AMQP channel in confirm mode or a Pulsar producer. This
 * documentation calls both a channel. If a channel is {@linkplain Listener#lost lost}, the engine
 * opens another one.
 */
public interface PublishLink {
  /**
   * Returns why a message cannot be sent, or null if it can be sent. Checks names, types and sizes,
   * so that {@link #send} can only fail because of the network. Called by the same thread as {@link
   * #send}.
   */
  @Nullable String refusal(Message message);

  /**
   * Sends a message. Blocks while the socket accepts no data. May keep the message in a buffer
   * until {@link #flush}.
   *
   * <p>Only one thread at a time calls this method. If it throws, the engine replaces the channel,
   * and the outcome of the message is unknown.
   *
   * @param sequence 1, 2, 3 and so on for each channel. On RabbitMQ, this is the delivery tag
   */
  void send(long sequence, Message message) throws Exception;

  /**
   * Chooses the partition of a message without using the network. Called once for each message
   * before {@link #sendTo}, but only if a rate limit applies to each partition, or a partition is
   * unavailable. Called by the same thread as {@link #send}.
   *
   * @return the partition, from 0. The default is -1: there are no partitions, or the broker
   *     chooses
   */
  default int partition(Message message) {
    return -1;
  }

  /**
   * Like {@link #send}, but sends the message to a partition.
   *
   * @param partition the result of {@link #partition}, from this channel or an earlier channel
   */
  default void sendTo(int partition, long sequence, Message message) throws Exception {
    send(sequence, message);
  }

  /**
   * Sends a message that has what is left of its {@code deliverAfter}.
   *
   * @param partition as for {@link #sendTo}, or -1
   * @param dueMillis when the delay ends, in milliseconds since 1970. Unlike a time that is
   *     computed from the message, it keeps messages with equal delays in the order of their calls
   */
  default void sendDelayed(int partition, long sequence, Message message, long dueMillis)
      throws Exception {
    if (partition < 0) {
      send(sequence, message);
    } else {
      sendTo(partition, sequence, message);
    }
  }

  /** Returns whether a {@linkplain #partition partition} is known to have no connection. */
  default boolean isUnavailable(int partition) {
    return false;
  }

  /**
   * Returns whether this channel has the exclusive right to publish. The engine then keeps it even
   * if the broker does not confirm, because a new channel cannot learn that another publisher has
   * taken over.
   */
  default boolean isExclusive() {
    return false;
  }

  /**
   * Returns true if {@link #send} never waits for the network and needs no {@link #flush}. Then the
   * thread that publishes a message calls {@link #send} itself, which saves a thread switch. The
   * result never changes.
   */
  default boolean sendsImmediately() {
    return false;
  }

  /**
   * Returns true if {@link #send} and {@link #flush} cannot block with this message, even if the
   * network is dead. Called only while the broker has confirmed or nacked all messages of this
   * channel, and no publisher of the connection is sending. Never throws.
   */
  default boolean canSendWithoutWaiting(Message message) {
    return false;
  }

  /** Sends the messages in the buffer. Called after one or more calls of {@link #send}. */
  void flush() throws Exception;

  /**
   * Sends buffered messages without waiting for the network. Called when a thread waits for a
   * confirm. Thread-safe.
   */
  default void flushAsync() {}

  /**
   * Waits until the broker has confirmed all messages, then closes the channel. Blocks for at most
   * {@code timeout}, even if the network hangs. The listener is not called.
   */
  void close(Duration timeout);

  /**
   * Closes the channel immediately, even while another thread is blocked in {@link #send}. May also
   * close the connection, which other channels share. The listener is not called.
   */
  void abort();

  /** Why the client library did not send a message. */
  enum Unsent {
    /** The message is larger than the broker accepts. */
    TOO_LARGE,
    /** A property of the message is invalid. */
    INVALID,
    /** The send queue of the client library is full. */
    NO_ROOM
  }

  /**
   * Receives the confirms, nacks and returns of a channel, and the changes of its connection, in
   * order. For each connection, only one thread at a time calls these methods. {@link #send} may
   * also call them. They never block and never throw.
   */
  interface Listener {
    /**
     * The broker has confirmed a message.
     *
     * @param sequence the number that was passed to {@link #send}; 0 with {@code upTo} means all
     *     unconfirmed messages
     * @param upTo whether all earlier messages are confirmed too (RabbitMQ: {@code multiple})
     * @param receipt the broker's id of the message, or null
     */
    void confirmed(long sequence, boolean upTo, @Nullable Object receipt);

    /**
     * The broker has confirmed several messages. The caller reuses both arrays.
     *
     * @param sequences the numbers that were passed to {@link #send}, in the order of the confirms
     * @param receipts the broker's id of each message
     * @param count how many elements of the arrays are used
     */
    default void confirmed(long[] sequences, Object[] receipts, int count) {
      for (int i = 0; i < count; i++) {
        confirmed(sequences[i], false, receipts[i]);
      }
    }

    /**
     * The broker has rejected a message.
     *
     * @param sequence the number that was passed to {@link #send}; 0 with {@code upTo} means all
     *     unconfirmed messages
     * @param upTo whether all earlier unconfirmed messages are rejected too (RabbitMQ: {@code
     *     multiple})
     * @param reason the broker's reason, or null
     */
    void nacked(long sequence, boolean upTo, @Nullable String reason);

    /**
     * The broker could not route a message to any queue. A confirm with the same sequence follows.
     */
    void returned(
        long sequence, int replyCode, String replyText, String exchange, String routingKey);

    /**
     * The broker has blocked the connection, for example because of a memory alarm. The broker
     * accepts no messages until {@link #unblocked}.
     */
    void blocked(String reason);

    /** The broker has unblocked the connection. */
    void unblocked();

    /**
     * The client library has rejected a message after {@link #send}, and will not send it.
     *
     * @param detail the error text of the client library
     */
    void notSent(long sequence, Unsent why, String detail);

    /**
     * The client library cannot find out whether the broker has stored a message. The channel can
     * still be used.
     *
     * @param detail the error text of the broker or the client library
     */
    void outcomeUnknown(long sequence, String detail);

    /**
     * The connection was lost, and the client library reconnects. Afterwards, the client library
     * sends all unconfirmed messages again. The engine sends nothing until {@link #reconnected}.
     *
     * @param detail the error text of the client library, without secrets
     */
    void disconnected(String detail);

    /** The client library has reconnected. */
    void reconnected();

    /**
     * Some partitions have no connection, and the engine may continue to send. Called again when
     * another one loses its connection.
     *
     * @param names the partitions, for the user
     */
    default void partitionsUnavailable(String names) {}

    /** The client library buffers this message until its partition is available again. */
    default void buffered(long sequence) {}

    /** Ends {@link #partitionsUnavailable}: all partitions are connected, or none is. */
    default void partitionOutageEnded() {}

    /** Like {@link #lost}, but another publisher has taken over, so no channel may follow. */
    default void fenced(String detail) {
      lost(false, detail);
    }

    /**
     * The channel was lost and cannot be used any more. This is called at most once, and no other
     * method is called afterwards.
     *
     * @param connection whether the connection was lost, and not only this channel
     * @param detail the error text of the broker or the client library, without secrets
     */
    void lost(boolean connection, String detail);
  }
}
