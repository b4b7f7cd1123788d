package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.delivery.ChannelConsumer;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import java.io.IOException;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits until a quorum queue has the acknowledgements of an ordered consumer that is closing. The
 * broker holds them back while 32 commands of the channel are pending, and loses them with the
 * channel. Other consumers prevent that with a cancel, but then the queue would requeue the
 * messages that it sends meanwhile ahead of the older ones.
 *
 * <p>The consumer first waits for the messages that are on their way, unless they would need more
 * than another 200 ms to fill the prefetch. A standby gets nothing during that time. The
 * acknowledgements have arrived if the queue has refilled the prefetch, or if the broker has
 * responded to a later subscription. A single active consumer subscribes a further tag for this
 * purpose. From 4.2 on, another consumer can reuse its own tag if it has no messages left.
 *
 * <p>Otherwise the consumer waits while the queue has messages that it does not send. If the queue
 * is empty or its arguments are unknown, a slow broker can still lose acknowledgements, so that
 * handled messages come again.
 */
public final class PendingAcks {
  private static final Logger LOG = LoggerFactory.getLogger(PendingAcks.class);

  private PendingAcks() {}

  /** Waits for the broker. Called without the lock. */
  public static void await(ChannelParts parts, long deadline) {
    ConsumedQueue queue = parts.queue();
    ChannelConsumer current;
    ChannelConsumer lastInLine;
    boolean holdsMessages;
    synchronized (parts.lock()) {
      current = parts.switcher().current();
      // A full tag has received a message for each of its acknowledgements, but an earlier tag gets
      // none.
      boolean oneTag = parts.plan().way() != PrefetchPlan.Way.NEW_TAG;
      if (current == null || (oneTag && current.isFull()) || parts.switcher().isChanging()) {
        return;
      }
      lastInLine = parts.switcher().newConsumer(1);
      holdsMessages = parts.deliveries().outstanding() > 0;
    }
    try {
      // The broker responds to a subscription when the queue has applied the earlier commands.
      if (queue.isSingleActive() && !queue.oneConsumerPerChannel()) {
        parts.switcher().consume(lastInLine, Map.of(ConsumedQueue.PRIORITY, Integer.MIN_VALUE));
      } else if (parts.plan().way() == PrefetchPlan.Way.SAME_TAG && !holdsMessages) {
        new SameTagChange(parts).change(current, current.prefetch());
      } else if (queue.isShared()) {
        awaitRefill(parts, current, deadline);
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("{} may not have all acknowledgements: {}", queue.name(), BrokerErrors.detail(e));
    }
  }

  /** A queue that has messages and does not send them is still waiting for acknowledgements. */
  private static void awaitRefill(ChannelParts parts, ChannelConsumer current, long deadline)
      throws IOException {
    boolean full = false;
    while (!full
        && deadline - System.nanoTime() > 0
        && parts.channel().messageCount(parts.queue().name()) > 0) {
      full = parts.await(current::isFull, ChannelParts.QUIET_NANOS);
    }
  }
}
