package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.delivery.AckSender;
import io.floatvalve.rabbitmq.internal.delivery.ChannelConsumer;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import java.io.IOException;

/**
 * Changes the prefetch on a quorum queue without a single active consumer. It cancels the consumer,
 * and subscribes again with the same tag. The queue treats both as one consumer, which keeps its
 * messages in their order.
 */
final class SameTagChange implements OrderedChange {
  /** So many commands reach the queue before a later subscription, because none is held back. */
  private static final int PROMPT_ACKS = ConsumerCanceller.MAX_PENDING_COMMANDS / 2;

  private final ChannelParts parts;

  SameTagChange(ChannelParts parts) {
    this.parts = parts;
  }

  @Override
  public boolean addsUp() {
    return false;
  }

  /**
   * Sends both commands together, because 4.2 does not requeue the messages of a cancelled consumer
   * if its node crashes.
   */
  @Override
  public void change(ChannelConsumer consumer, int prefetch) throws IOException {
    parts.channel().basicQos(prefetch, false);
    synchronized (parts.lock()) {
      consumer.setPrefetch(prefetch);
      parts
          .acks()
          .send(
              new AckSender.Group(
                  ChannelParts.cancelWithoutResponse(consumer),
                  parts.consumeWithoutResponse(consumer, parts.queue().arguments())));
    }
    parts.awaitGroup();
    parts.resume(consumer);
  }

  /**
   * The queue sends a message for each acknowledgement, even if the consumer has more than its new
   * prefetch. So the prefetch can fall only by what is acknowledged while the consumer is
   * cancelled.
   */
  @Override
  public void lowerTowards(ChannelConsumer consumer, int prefetch) throws IOException {
    DeliveryTracker deliveries = parts.deliveries();
    parts.channel().basicCancel(consumer.tag());
    synchronized (parts.lock()) {
      parts.resume(consumer);
      int acks = Math.max(deliveries.leadingAcks(), Math.min(deliveries.unsent(), PROMPT_ACKS));
      int remaining = deliveries.outstanding() - acks;
      if (parts.acks().flush(System.nanoTime() + ChannelParts.WRITE_NANOS) == 0) {
        parts.switcher().logChange(Math.max(prefetch, remaining), "the handlers need no more");
        consumer.setPrefetch(Math.max(prefetch, remaining));
      }
    }
    parts.switcher().consume(consumer, parts.queue().arguments());
  }
}
