package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.delivery.AckSender;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/**
 * Decides whether a consumer requeues its prefetched messages, so that other consumers can handle
 * them, and whether a paused consumer unsubscribes.
 *
 * <p>A requeue is not free: a quorum queue can count it against the delivery limit, and a policy
 * that Floatvalve cannot see may drop the message. So messages are requeued only if the queue has
 * other consumers, or if the oldest one has waited for half of the consumer timeout (by default, 15
 * of 30 minutes). Even then, {@linkplain #mayRequeue some messages} stay in memory. All stay if the
 * {@code ConsumedQueueLimits} could delete them, or if the queue's consumer cannot be replaced
 * {@link PrefetchPlan.Way#SIDE_BY_SIDE side by side}.
 *
 * <p>What a paused consumer cannot requeue moves to the end of the retry queue, together with its
 * retries, unless no other consumer reads that queue or a known policy could delete them there.
 * Without a retry queue, as on a classic queue with {@code x-expires} and no {@code
 * retryQueue(name)}, it keeps those messages, also while it backs off.
 *
 * <p>Guarded by the lock of the subscription.
 */
public final class RequeueRule {
  private final ConsumedQueue queue;
  private final PrefetchSwitcher switcher;
  private final PrefetchDemand demand;
  private final AckSender acks;
  private final OtherConsumers others;
  private boolean paused;

  public RequeueRule(AmqpConnection connection, ChannelParts parts, PrefetchDemand demand) {
    this.queue = parts.queue();
    this.switcher = parts.switcher();
    this.demand = demand;
    this.acks = parts.acks();
    this.others =
        new OtherConsumers(connection, queue.name(), switcher::consumersAtBroker, () -> {});
  }

  public void setPaused(boolean paused) {
    this.paused = paused;
    if (!paused) {
      switcher.setUnsubscribed(false);
    }
  }

  /**
   * Unsubscribes a paused consumer while the queue has others. The last consumer subscribes again,
   * because a queue without one can expire. It never unsubscribes from an auto-delete queue, nor
   * from a classic queue that the user may not configure, which could be one.
   */
  public void updateSubscription() {
    if (!paused) {
      return;
    }
    boolean mayUnsubscribe = switcher.isSideBySide() && queue.outlivesItsConsumers();
    Answer exist = mayUnsubscribe ? others.exist() : Answer.NO;
    if (exist == Answer.YES || exist == Answer.NO) {
      switcher.setUnsubscribed(exist == Answer.YES);
    }
  }

  /**
   * Returns whether the waiting messages should be requeued now, except for {@code keep} of them.
   * If they should once the prefetch has fallen, this also hastens that, by cancelling the consumer
   * that has the old prefetch.
   */
  public boolean prepareRequeue(ReceivedMessage oldest, int keep, Duration consumerTimeout) {
    if (!switcher.isSideBySide()) {
      return false;
    }
    Duration waited = Duration.ofNanos(System.nanoTime() - oldest.arrivedNanos());
    if (waited.compareTo(consumerTimeout.dividedBy(2)) > 0 && keep > 0) {
      return true;
    }
    if (others.exist() != Answer.YES) {
      return false;
    }
    if (paused) {
      return switcher.hasUnsubscribed();
    }
    // What is requeued before the prefetch has fallen comes back, and would then have to stay.
    int unused = switcher.cancelOldEarly();
    acks.runAt(0);
    return !demand.isExcessive(switcher.unusedBeforeRequeue(), keep);
  }

  /**
   * Cancels the old consumer if the prefetch is being changed, and returns the filter for one pass
   * over the waiting messages. Besides those of {@link #mayRequeue}, it accepts the few that the
   * new consumer must receive before the old one can end.
   */
  public Predicate<ReceivedMessage> beginRequeue() {
    AtomicInteger forNewConsumer = new AtomicInteger(switcher.cancelOldEarly());
    return message ->
        mayRequeue(message) || (survivesRequeue(message) && forNewConsumer.getAndDecrement() > 0);
  }

  /** The broker would redeliver a message at once to its consumer, if that is still subscribed. */
  public boolean mayRequeue(ReceivedMessage message) {
    return survivesRequeue(message) && !switcher.isSubscribed(message.consumer());
  }

  /**
   * If a message was delivered before, another requeue could exceed the delivery limit of the
   * queue. A message with an expiration can expire only in the queue.
   */
  private static boolean survivesRequeue(ReceivedMessage message) {
    return !message.redelivered() && message.properties().getExpiration() == null;
  }
}
