package io.floatvalve.rabbitmq.internal.prefetch;

import com.rabbitmq.client.Channel;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.delivery.ChannelConsumer;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the deliveries of a channel that is going to be closed, by cancelling its consumers at a
 * moment when that does no harm.
 *
 * <p>The consumers of a stream are cancelled at once. So are those of a classic queue, unless it
 * may have an exclusive or single active consumer. A quorum queue has two risks:
 *
 * <ul>
 *   <li>It requeues the messages that are on their way to a cancelled consumer, which counts as a
 *       delivery.
 *   <li>It delays acknowledgements while 32 commands of the channel are pending, and loses them if
 *       the channel is closed. The broker confirms a cancel only after those commands, so a cancel
 *       just before closing prevents that loss.
 * </ul>
 *
 * <p>So a quorum queue's consumers are normally cancelled just before the channel is closed. They
 * are cancelled earlier only if their prefetch is used up and fewer than 32 acknowledgements are
 * still to come. An ordered consumer of a quorum queue is not cancelled; see {@link PendingAcks}.
 *
 * <p>The methods are called without the lock of the subscription.
 */
public final class ConsumerCanceller {
  private static final Logger LOG = LoggerFactory.getLogger(ConsumerCanceller.class);
  public static final int MAX_PENDING_COMMANDS = 32;

  private final Channel channel;
  private final ConsumedQueue queue;
  private final PrefetchSwitcher switcher;
  private final DeliveryTracker deliveries;
  private final Object lock;
  private final List<ChannelConsumer> cancelled = new ArrayList<>(); // guarded by lock

  public ConsumerCanceller(ChannelParts parts) {
    this.channel = parts.channel();
    this.queue = parts.queue();
    this.switcher = parts.switcher();
    this.deliveries = parts.deliveries();
    this.lock = parts.lock();
  }

  /**
   * Cancels now if that is safe. Otherwise, each further acknowledgement fetches a message that is
   * then requeued.
   *
   * @param acksToCome how many messages may still be acknowledged
   */
  public void stop(int acksToCome, Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    synchronized (lock) {
      switcher.stop(deadline);
      if (!queue.isCancellableAtAnyTime()) {
        if (queue.ordered()
            || !isSharedAndFull()
            || acksToCome == 0
            || acksToCome >= MAX_PENDING_COMMANDS) {
          return;
        }
        switcher.subscribed().forEach(each -> deliveries.suspend(each.deliveries()));
      }
    }
    AtomicBoolean done = new AtomicBoolean();
    Threads.run(
        "floatvalve-rabbit-cancel",
        () -> {
          cancelAll();
          synchronized (lock) {
            done.set(true);
            lock.notifyAll();
          }
        });
    synchronized (lock) {
      // If another thread closes the channel meanwhile, the client may never end the cancel.
      switcher.await(done::get, deadline - System.nanoTime());
      switcher.subscribed().forEach(each -> deliveries.resume(each.deliveries()));
    }
  }

  private boolean isSharedAndFull() {
    return queue.isShared() && !switcher.isChanging() && switcher.isPrefetchExhausted();
  }

  /** Waits for the broker. */
  public void cancelAll() {
    List<ChannelConsumer> remaining;
    synchronized (lock) {
      remaining = switcher.subscribed();
      remaining.removeAll(cancelled);
      cancelled.addAll(remaining);
    }
    try {
      for (ChannelConsumer each : remaining) {
        channel.basicCancel(each.tag());
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug(
          "a consumer of {} could not be cancelled: {}", queue.name(), BrokerErrors.detail(e));
    }
  }
}
