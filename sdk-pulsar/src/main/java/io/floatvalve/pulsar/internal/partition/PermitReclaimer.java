package io.floatvalve.pulsar.internal.partition;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resubscribes to idle partitions whose permits a busy one needs, because nothing else ends them.
 *
 * <p>Under Key_Shared, that can move keys to another instance, and a partition must have no
 * unacknowledged or delayed message in any instance. Before Pulsar 4, a consumer that joins gets
 * nothing until all earlier messages are acknowledged, so a failing key of another instance would
 * stop it. A message that arrives just after the check can still cause such a wait.
 *
 * <p>A Failover, Exclusive or non-durable subscription could lose its partition or its position by
 * resubscribing, so it keeps its permits. There, a partition that becomes busy may get only an
 * equal share of the prefetch. If that slows the consumer, a higher {@code memoryLimit} helps.
 *
 * <p>Guarded by the lock of {@link Partitions}.
 */
final class PermitReclaimer {
  private static final Logger LOG = LoggerFactory.getLogger(PermitReclaimer.class);
  private static final long ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private final Subscription subscription;
  private final Map<PartitionConsumer, CompletableFuture<Boolean>> mayRejoin = new HashMap<>();
  private long roundNanos = System.nanoTime() - ROUND_NANOS;

  PermitReclaimer(Subscription subscription) {
    this.subscription = subscription;
  }

  /** Must be called at each check of the consumer. No message may be received meanwhile. */
  void reclaim(List<PartitionConsumer> wanted, long now) {
    if (!subscription.mayReclaimPermits()) {
      return;
    }
    List<PartitionConsumer> idle =
        wanted.stream().filter(each -> each.unacknowledged() == 0 && each.depth() == 0).toList();
    mayRejoin.keySet().retainAll(idle);
    if (!idle.isEmpty() && now - roundNanos >= ROUND_NANOS) {
      roundNanos = now;
      for (PartitionConsumer each : idle) {
        var unused = mayRejoin.computeIfAbsent(each, this::ask);
      }
    }
    for (PartitionConsumer each : idle) {
      CompletableFuture<Boolean> answer = mayRejoin.get(each);
      if (answer != null && answer.isDone()) {
        mayRejoin.remove(each);
        if (answer.join() && each.lifecycle().resubscribe()) {
          LOG.debug(
              "{}: subscribing again, because a busy partition needs its permits", each.topic());
        }
      }
    }
  }

  private CompletableFuture<Boolean> ask(PartitionConsumer partition) {
    return subscription.isShared()
        ? CompletableFuture.completedFuture(true)
        : partition.requests().isDrained().exceptionally(failure -> false);
  }
}
