package io.floatvalve.internal.spi;

import io.floatvalve.Health;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Receives messages through an AMQP channel with a consumer, or through a Pulsar consumer. This
 * documentation calls both a channel.
 *
 * <p>The broker sends messages in advance, and the adapter or the client library buffers them. When
 * a handler is free, the engine {@linkplain #poll polls} a message. The engine also decides how
 * many messages are buffered, and sets that limit with {@link #setPrefetch}.
 *
 * <p>If a channel is {@linkplain ReceiveListener#lost lost}, the engine opens another one. If the
 * client library reconnects automatically (Pulsar), the channel can still be used. The adapter then
 * calls {@link ReceiveListener#disconnected} and {@link ReceiveListener#reconnected}.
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
   * Returns the next message in the broker's order, or null if there is none.
   *
   * <p>Only one thread at a time calls this method. The caller holds a lock, so the method must not
   * do I/O. After returning null, the channel must call {@link ReceiveListener#messageAvailable} as
   * soon as there is a message.
   */
  @Nullable Received poll();

  /**
   * Like {@link #poll()}, for a channel that receives retries apart from new messages. Each kind
   * keeps its order.
   */
  default @Nullable Received poll(Turn turn) {
    return poll();
  }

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
   * Sends a cheap request to the broker. The result is the time until its response. Returns null if
   * no request can be sent now.
   */
  default @Nullable CompletableFuture<Duration> measureRoundTrip() {
    return null;
  }

  /**
   * Returns the lowest round trip that any channel has measured on this connection; null if it is
   * unknown. A new channel may never measure it, because the others keep the connection full.
   */
  default @Nullable Duration lowestRoundTrip() {
    return null;
  }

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
   * redelivery of the messages, unless the link was stopped. If {@link Traits#requeues} is false,
   * this does nothing, and the messages are requeued when the channel is closed.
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

  /** Returns whether the queue is known to end with its last consumer, and all its messages too. */
  default boolean closingDeletesSource() {
    return false;
  }

  /**
   * Called once for a switched listener that has no last attempt of its own. Does not wait. Returns
   * null if the adapter adds no dead letters.
   */
  default @Nullable AddedDeadLetters addDeadLetters() {
    return null;
  }

  /**
   * Completes when the queue no longer needs another consumer in order to exist. The broker deletes
   * an auto-delete queue with its last consumer.
   */
  default CompletableFuture<?> keepsQueue() {
    return CompletableFuture.completedFuture(true);
  }

  /** Returns the broker's limits for the unacknowledged messages of this channel. */
  default BrokerLimits limits() {
    return BrokerLimits.NONE;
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
}
