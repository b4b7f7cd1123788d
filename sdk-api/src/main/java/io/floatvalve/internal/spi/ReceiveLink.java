package io.floatvalve.internal.spi;

import io.floatvalve.Health;
import io.floatvalve.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Receives messages through an AMQP channel with a consumer, or through a Pulsar consumer. This
 * documentation calls both a channel.
 *
 * <p>The broker sends messages in advance, and the adapter or the client library buffers them. When
 * a handler is free, the engine {@linkplain #poll polls} a message. The engine also decides how
 * many messages are buffered, and sets that limit with {@link #setPrefetch}.
 *
 * <p>If a channel is {@linkplain Listener#lost lost}, the engine opens another one. If the client
 * library reconnects automatically (Pulsar), the channel can still be used. The adapter then calls
 * {@link Listener#disconnected} and {@link Listener#reconnected}.
 *
 * <p>Unless documented otherwise, the methods may be called by any thread, do not wait for the
 * network, and do not throw. If an operation fails later, the channel is lost or the message is
 * redelivered. The methods must not call the listener, because the engine holds a lock while it
 * calls {@link #poll} and {@link #waiting}.
 */
public interface ReceiveLink {
  /** Returns the capabilities of the channel, which never change. */
  Traits traits();

  /**
   * Sets how many messages may wait in memory for a free handler. Unlike RabbitMQ's prefetch count,
   * this limit does not include the messages in handlers. The broker sends nothing before the first
   * call.
   *
   * <p>A lower limit takes effect later, because the broker may still send the messages that the
   * old limit allowed. The limit is restored after a reconnection. If the channel is not
   * {@linkplain Traits#resizable resizable}, the adapter may choose a higher limit, and follow
   * later calls late or never.
   *
   * <p>Pulsar: only messages that are not polled yet need a permit. So the consumer needs {@code
   * messages - polled} permits, but at least 1. RabbitMQ: the prefetch count includes all
   * unacknowledged messages. So the adapter adds the request's {@code handlers} and the number of
   * acknowledgements that are sent together. The prefetch count must never be 0, which means "no
   * limit".
   *
   * <p>Only one thread at a time calls this method. The engine lowers {@code messages} at most once
   * in {@link Traits#resizeEvery}, and by at least {@link Traits#resizeBy}. It raises it at once by
   * that share, and by less after that time.
   *
   * @param messages at least 1. It exceeds the request's {@code maxPrefetch} if messages wait for
   *     their key or their retry
   * @param polled how many of the waiting messages the engine has already polled
   */
  void setPrefetch(int messages, int polled);

  /**
   * Limits all unacknowledged messages of this channel, including messages in handlers and
   * acknowledgements that are not sent yet. If {@link #setPrefetch} allows more, the lower limit
   * applies. The engine calls this before the first {@link #setPrefetch}, and when the limit
   * changes.
   *
   * @param messages at least 1; {@code Integer.MAX_VALUE} for no limit
   */
  void limitUnacknowledged(int messages);

  /**
   * Returns whether the broker may drop or dead-letter a message after too many deliveries, as a
   * quorum queue of RabbitMQ does. If so, the engine starts with a limit of one unacknowledged
   * message. If that message makes the process crash, the broker does not count a delivery of other
   * messages.
   */
  default boolean limitsDeliveries() {
    return false;
  }

  /**
   * Returns the next message in the broker's order, or null if there is none.
   *
   * <p>Only one thread at a time calls this method. The caller holds a lock, so the method must not
   * do I/O. After returning null, the channel must call {@link Listener#messageAvailable} as soon
   * as there is a message.
   */
  @Nullable Received poll();

  /**
   * Returns how many messages {@link #poll} could return now. Called for each message, so it must
   * be fast.
   */
  int waiting();

  /**
   * Returns measurements. Called 20 times a second while messages arrive, otherwise once a second.
   */
  Observation observe();

  /**
   * Returns the current problems that only the adapter knows. Their source is a queue or topic.
   * Causes no request to the broker.
   */
  default List<Health.Finding> findings() {
    return List.of();
  }

  /** Asks the broker in the background for what later calls of {@link #findings} need. */
  default void refreshFindings() {}

  /** Returns the topics that match the consumer's pattern now; null if it has no pattern. */
  default @Nullable List<Address> matches() {
    return null;
  }

  /** Returns the consumer's name at the broker, or a prefix of it; empty if unknown. */
  default String name() {
    return "";
  }

  /**
   * Acknowledges a message. Acknowledgements may be delayed and sent together.
   *
   * @return false if the channel was lost and the broker will redeliver the message
   */
  boolean ack(Received message);

  /** Leaves a failed message to RabbitMQ, even if that changes the order. */
  default void reject(Received message, Rejection how) {
    requeue(List.of(message));
  }

  /**
   * Stops counting a {@linkplain Received#isRevoked revoked} message as unacknowledged. The caller
   * holds a lock.
   */
  default void forget(Received revoked) {}

  /**
   * Requeues polled messages that no handler has started. RabbitMQ: {@code basic.nack} with {@code
   * requeue}, because {@code basic.reject} counts as a failed delivery. Pulsar: requests the
   * redelivery of the messages. If {@link Traits#requeues} is false, this does nothing, and the
   * messages are requeued when the channel is closed.
   *
   * @param messages in the order in which they were polled
   */
  void requeue(List<Received> messages);

  /**
   * Requeues buffered messages that were not polled, so that other consumers can receive them. The
   * broker must not redeliver them to this channel immediately.
   *
   * <p>Called only if {@link Traits#requeues} is true. It may wait for locks of the client library,
   * but not for the broker. If some messages of a batch were polled, the others stay in the buffer.
   *
   * @param keep how many messages must stay in the buffer. The adapter may keep more: messages that
   *     the broker would immediately redeliver, or count as failed. The engine then calls this
   *     method again after 50 to 100 ms
   * @return how many messages were requeued
   */
  int requeueWaiting(int keep);

  /**
   * Tells the adapter that the consumer wants no messages at all, or wants them again. During such
   * a pause, {@link #requeueWaiting} also unsubscribes if other consumers can take over. Called
   * like {@link #setPrefetch}.
   */
  default void setPaused(boolean paused) {}

  /**
   * In a pause, takes back a polled message that no handler has started, in order to requeue it for
   * other consumers. Returns false if the message must stay with the engine. The caller holds a
   * lock.
   */
  default boolean takeBackInPause(Received message) {
    return false;
  }

  /**
   * Returns whether the adapter has unsubscribed for a pause, so that the broker sends neither
   * messages nor retries, and other consumers may take over. Polling then only empties the buffer.
   */
  default boolean hasUnsubscribed() {
    return false;
  }

  /**
   * Returns whether the engine should move the messages that {@link #requeueWaiting} may not
   * requeue in a pause to the retry queue, because another consumer would receive them there.
   */
  default boolean handsOverAsRetries() {
    return false;
  }

  /** Returns whether a known policy of the broker can delete a stored retry. */
  default boolean mayDeleteRetries() {
    return false;
  }

  /** Returns how many retries are in memory and were not polled, due or not. */
  default int heldRetries() {
    return 0;
  }

  /**
   * Republishes a message to the retry queue, or to the destination of dead letters. The engine
   * acknowledges the original when the broker has confirmed the new message, which the names in
   * this interface call the copy.
   *
   * <p>It has the payload, the key, the headers and the properties of the original. The adapter
   * adds headers with the values of {@link RepublishDetails}, and creates the destination if it
   * does not exist. Retries are requested only if {@link Traits#copies} is true.
   *
   * @param listener called exactly once, on any thread, possibly before this method returns: when
   *     the broker has confirmed, returned or nacked the copy, or when the channel was lost. On
   *     RabbitMQ, there is no timeout, because a blocked connection may deliver the copy later
   */
  void republish(Received original, RepublishDetails details, RepublishListener listener);

  /**
   * Returns the longest delay that {@link #republish} supports. For longer delays, the message
   * waits in memory. The result never changes.
   */
  default Duration longestDelay() {
    return Duration.ofDays(1);
  }

  /**
   * Returns how long a message may be unacknowledged before the broker closes the channel. Returns
   * a very long duration if the limit is unknown.
   */
  default Duration consumerTimeout() {
    return Duration.ofSeconds(Long.MAX_VALUE);
  }

  /** Returns whether the queue is known to have a single active consumer. */
  default boolean isSingleActive() {
    return false;
  }

  /** Returns whether the channel was lost because of the broker's consumer timeout. */
  default boolean hasTimedOut() {
    return false;
  }

  /**
   * Describes an unacknowledged message that the broker would soon drop if further channels were
   * closed with it; null if there is none. Also works for a lost channel.
   */
  default @Nullable String nearDeliveryLimit() {
    return null;
  }

  /**
   * Returns whether a paused consumer should delay the first {@link #setPrefetch} until it resumes.
   */
  default boolean staysUnsubscribedInPause() {
    return false;
  }

  /**
   * Waits until all acknowledgements are sent. If the broker confirms acknowledgements, also waits
   * for the confirms.
   *
   * @return how many acknowledged or requeued messages the broker may still redeliver; 0 means
   *     success. For a lost channel, returns the number at the time of the loss, without waiting
   */
  int flush(Duration timeout);

  /**
   * Cancels the consumer, and waits until no more messages arrive. Buffered messages can still be
   * polled, requeued and acknowledged. Further calls have no effect.
   *
   * <p>Quorum queues: the consumer is cancelled only when the channel is closed, because cancelling
   * it can change the order of messages.
   */
  void stop(Duration timeout);

  /**
   * Sends the acknowledgements and closes the channel. The broker redelivers unacknowledged
   * messages. Blocks for at most {@code timeout}, even if the network hangs. The listener is not
   * called.
   */
  void close(Duration timeout);

  /**
   * Tells the adapter how long one handler takes for a message, so that an ordered consumer holds
   * no more than it can handle before the consumer timeout. Called like {@link #setPrefetch}, once
   * a call has ended.
   */
  default void setHandlerTime(Duration perMessage) {}

  /** Returns what the user can do if a ceiling keeps the prefetch from growing; else null. */
  default @Nullable String prefetchRemedy() {
    return null;
  }

  /**
   * The capabilities of a channel.
   *
   * @param resizable whether the channel follows each {@link #setPrefetch} promptly
   * @param resizeEvery the minimum time from a change of the prefetch to a lower value
   * @param resizeBy the smallest change, as a share of the prefetch; from 0 to below 1
   * @param requeues whether single messages can be requeued. False if that would break the required
   *     order
   * @param copies whether {@link #republish} works for retries. If not, messages wait in memory
   * @param note a restriction that the user should know, such as why the prefetch is fixed; or
   *     empty
   */
  record Traits(
      boolean resizable,
      Duration resizeEvery,
      double resizeBy,
      boolean requeues,
      boolean copies,
      String note) {}

  /**
   * Measurements of a channel.
   *
   * @param connected whether the channel is connected to the broker
   * @param prefetch the current limit on prefetched messages
   * @param waiting the buffered messages, including those that cannot be polled yet
   * @param waitingBytes the payload bytes of the buffered messages
   * @param unusedPrefetch how many more messages the broker may send: {@code prefetch - unsent -
   *     waiting}. Negative if a Pulsar batch contained more messages than that
   * @param unsent the part of a prefetch change that the broker does not know yet; negative if the
   *     prefetch was lowered
   * @param received how many messages have arrived through this channel, including redelivered ones
   * @param broken how many messages of this channel could not be read, for example because of a
   *     wrong checksum
   * @param partlyAcked how many Pulsar batches are only partly acknowledged; -1 if unknown
   */
  record Observation(
      boolean connected,
      int prefetch,
      int waiting,
      long waitingBytes,
      int unusedPrefetch,
      int unsent,
      long received,
      long broken,
      int partlyAcked) {}

  /**
   * Describes a republished message: whether it is a retry or a dead letter, and the values of its
   * headers.
   *
   * @param deadLetter true for a dead letter, false for a retry
   * @param attempts how many attempts have failed; 0 only with an {@code outageFailure}
   * @param delay the delay before the retry, at most {@link #longestDelay}; zero for a dead letter.
   *     If the broker supports only certain delays, the adapter uses the next longer one of {@code
   *     retryDelays}
   * @param reason why the message failed. The adapter shortens it if it is too long for a header
   * @param at the time at which the last attempt failed
   * @param headers whether the adapter adds its headers. False if a dead letter was too large with
   *     them
   * @param outageFailure the last outage failure of the message, which is an exception that matched
   *     {@code backOffOn}, or null. A retry stores this text in a header, for {@link
   *     Received#outageFailure}
   */
  record RepublishDetails(
      boolean deadLetter,
      int attempts,
      Duration delay,
      String reason,
      Instant at,
      boolean headers,
      @Nullable String outageFailure) {
    /** Creates the details of a copy to which the adapter adds headers. */
    public RepublishDetails(
        boolean deadLetter, int attempts, Duration delay, String reason, Instant at) {
      this(deadLetter, attempts, delay, reason, at, true, null);
    }
  }

  /** Receives the result of {@link #republish}. */
  interface RepublishListener {
    /**
     * Called when the broker has confirmed, returned or nacked the copy, or when the channel was
     * lost.
     *
     * @param failure null if the broker has confirmed the copy, otherwise the reason without
     *     secrets. Even after a failure, the broker may have stored the copy
     */
    void done(@Nullable String failure);

    /**
     * Called instead of {@link #done} if the copy cannot be stored unchanged, for a lasting reason.
     * A retry then waits in memory. A dead letter stays unacknowledged, and is tried again.
     *
     * @param reason the queue or topic, the cause and the remedy
     */
    default void refused(String reason) {
      done(reason);
    }

    /**
     * Called instead of {@link #done} if the copy is larger than the broker accepts, so that
     * another attempt to publish it cannot succeed.
     *
     * @param reason the size of the copy and the limit
     */
    default void tooLarge(String reason) {
      done(reason);
    }
  }

  /**
   * A message from the broker. Any thread may call {@link #message} and {@link #nativeMessage};
   * only one thread at a time calls the other methods.
   */
  interface Received {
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

    /** Returns the size of the payload in bytes. Called once, before all other methods. */
    int size();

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

    /** Returns whether this is a retry, also one that has used no attempt. */
    default boolean isRetryCopy() {
      return attempts() > 0 || outageFailure() != null;
    }

    /** Returns how long a retry must still wait, if the broker has delivered it early; else 0. */
    default long nanosUntilDue() {
      return 0;
    }

    /**
     * Returns how often the broker has delivered the message, from 1; 0 if the broker does not
     * count deliveries.
     */
    int deliveryCount();

    /**
     * Returns whether the message may have been delivered before: the broker marks it as
     * redelivered, or it arrived after a reconnection.
     */
    boolean redelivered();

    /**
     * Returns whether the broker has given the message to another consumer. The engine then starts
     * no further attempt.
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

  /**
   * Receives the events of a channel, on threads of the client library. The methods never block and
   * never throw. They do not take the lock that the engine holds while it calls methods of the
   * channel.
   */
  interface Listener {
    /**
     * A message can be polled. After {@link #poll} has returned null, the channel must call this as
     * soon as there is a message.
     */
    void messageAvailable();

    /**
     * The connection was lost, and the client library reconnects. The broker redelivers the
     * buffered messages. Polled messages can still be acknowledged.
     */
    void disconnected(String detail);

    /**
     * Some partitions have lost their connection, but others work. No {@link #reconnected} follows.
     */
    default void partlyDisconnected(String detail) {}

    /** The client library has reconnected. */
    void reconnected();

    /**
     * The channel was lost and cannot be used any more. From now on, {@link #poll} returns null,
     * and nothing can be acknowledged. This is called at most once, and no other method is called
     * afterwards.
     *
     * @param connection whether the connection was lost, and not only this channel
     * @param retryable whether another attempt to open the channel may succeed
     * @param detail the error text of the broker or the client library, without secrets
     */
    void lost(boolean connection, boolean retryable, String detail);
  }
}
