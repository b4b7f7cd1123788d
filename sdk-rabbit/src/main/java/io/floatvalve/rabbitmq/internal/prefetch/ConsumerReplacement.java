package io.floatvalve.rabbitmq.internal.prefetch;

import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.Map;

/**
 * A way to replace an AMQP consumer by one with another prefetch. Not every queue lets two
 * consumers receive messages at once, so {@link PrefetchPlan} chooses the way that is safe for it.
 * All methods are called without the lock of the subscription.
 *
 * <p>A single active consumer should stay active through a change, because the standby that would
 * take over may be paused.
 */
interface ConsumerReplacement {
  /** Makes one attempt. Another one follows later if the old consumer cannot be cancelled yet. */
  void replace(ChannelConsumer old, ChannelConsumer next) throws IOException;

  /** The steps of which a replacement consists. */
  interface Steps {
    void consume(ChannelConsumer consumer, Map<String, Object> arguments) throws IOException;

    /**
     * Waits for a short time until a consumer can be cancelled. After a timeout, plans the next
     * attempt and returns false.
     *
     * @param handsOver whether another process may receive the following messages
     */
    boolean awaitCancellable(ChannelConsumer consumer, boolean handsOver);

    void cancel(ChannelConsumer cancelled, ChannelConsumer remaining) throws IOException;

    void flushAcks();
  }

  /** The new consumer has subscribed, and receives messages before the old one is cancelled. */
  record SideBySide(Steps steps) implements ConsumerReplacement {
    @Override
    public void replace(ChannelConsumer old, ChannelConsumer next) throws IOException {
      if (steps.awaitCancellable(old, false)) {
        steps.cancel(old, next);
      }
    }
  }

  /** The new consumer has subscribed, and waits until the single active consumer is cancelled. */
  record InLine(Steps steps, ConsumedQueue queue, Channel channel) implements ConsumerReplacement {
    @Override
    public void replace(ChannelConsumer old, ChannelConsumer next) throws IOException {
      // A quorum queue does not count the consumers that wait in line.
      boolean othersInLine = !queue.classic() || channel.consumerCount(queue.name()) != 2;
      if (steps.awaitCancellable(old, othersInLine)) {
        steps.cancel(old, next);
      }
    }
  }

  /** A higher priority puts the new consumer of a quorum queue before those of other processes. */
  record FirstInLine(Steps steps) implements ConsumerReplacement {
    @Override
    public void replace(ChannelConsumer old, ChannelConsumer next) throws IOException {
      if (steps.awaitCancellable(old, false)) {
        steps.consume(next, Map.of(ConsumedQueue.PRIORITY, 1));
        steps.cancel(old, next);
      }
    }
  }

  /**
   * The old consumer allows no second one beside it, so the new one subscribes after the cancel.
   */
  record CancelFirst(Steps steps, ConsumedQueue queue) implements ConsumerReplacement {
    @Override
    public void replace(ChannelConsumer old, ChannelConsumer next) throws IOException {
      if (queue.stream() || steps.awaitCancellable(old, true)) {
        steps.cancel(old, next);
        steps.flushAcks(); // the broker closes the channel if another exclusive consumer was faster
        steps.consume(next, queue.arguments());
      }
    }
  }
}
