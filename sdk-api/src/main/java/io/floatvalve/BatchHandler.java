package io.floatvalve;

import java.util.List;

/**
 * Handles several messages at once. If {@code handle} returns, all of them are acknowledged. If it
 * throws for several messages, it is called again immediately, with one message at a time. Only the
 * messages that fail again are retried later.
 *
 * <p>With {@code orderedBy}, if a message of a batch is retried, the later ones of its key are
 * handled again after it, without using an attempt. With {@code ordered()}, all later ones are. As
 * long as a batch has not started, {@code pause} does not wait for it, and {@code close} requeues
 * its messages.
 */
@FunctionalInterface
public interface BatchHandler<T> {
  /**
   * Handles a batch, on a thread of the consumer or of its {@linkplain ConsumerBuilder#executor
   * executor}.
   */
  void handle(List<Delivery<T>> deliveries) throws Exception;
}
