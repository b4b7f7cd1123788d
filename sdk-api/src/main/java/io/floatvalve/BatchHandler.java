package io.floatvalve;

import java.util.List;

/**
 * Handles several messages at once. If {@code handle} returns, all of them are acknowledged. If it
 * throws for several messages, it is called again immediately, with one message at a time. Only the
 * messages that fail again are retried later. If it takes long to throw for retries, it gets them
 * one at a time from their third attempt on.
 *
 * <p>An ordered consumer keeps the order when a message of a batch is retried. The later messages
 * of that batch are handled again after it, without using an attempt: those of the same key with
 * {@code orderedBy}, and all of them with {@code ordered()}.
 *
 * <p>A batch that is still filling does not count as a running call. So {@code pause} does not wait
 * for it, and {@code close} requeues its messages.
 */
@FunctionalInterface
public interface BatchHandler<T> {
  /**
   * Handles a batch, on a thread of the consumer or of its {@linkplain ConsumerBuilder#executor
   * executor}.
   */
  void handle(List<Delivery<T>> deliveries) throws Exception;
}
