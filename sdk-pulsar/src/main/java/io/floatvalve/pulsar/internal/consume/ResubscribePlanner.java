package io.floatvalve.pulsar.internal.consume;

import io.floatvalve.pulsar.internal.partition.PartitionConsumer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Decides when a busy consumer of a Shared subscription returns its excess prefetched messages by
 * resubscribing, that is, by replacing the Pulsar consumer of a partition. A redelivery request is
 * not enough while the broker has many permits of this consumer, because it would send the same
 * messages straight back. Only closing a Pulsar consumer ends its permits. Not thread-safe.
 *
 * <p>Closing also returns the messages that handlers are processing. So the partition is drained
 * first: handlers get no new messages of it, except for the rest of a batch, and it resubscribes
 * when the running calls have ended. Draining begins if there are more than 32 excess messages and
 * more than 32 unused permits.
 *
 * <p>For example, a handler slows down to 2 s while 500 messages are prefetched and the broker has
 * 400 permits. If the first handler becomes free 2 s after draining began, it waits for the others
 * as long again plus one second, so up to 3 s. If they take longer, the handlers get messages
 * again, and there is no new attempt for a minute.
 */
final class ResubscribePlanner {
  /**
   * With at most this many excess messages or unused permits, a redelivery request is good enough.
   */
  private static final int FEW = 32;

  private static final long MIN_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long HANG_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final long REST_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Set<PartitionConsumer> draining = new HashSet<>();
  private long beganNanos;
  private boolean handlerWaits;
  private long deadlineNanos;
  private long restUntilNanos = System.nanoTime();

  /**
   * Returns whether the excess messages should wait until their partitions resubscribe, instead of
   * being redelivered. If no handler returns for 3 s, that may never happen, so a redelivery is
   * then worth a try.
   */
  boolean shouldWaitForResubscribe(
      PartitionConsumer[] all, int excess, int unusedPermits, long now) {
    if (excess <= FEW) {
      draining.clear();
    } else if (draining.isEmpty() && unusedPermits > FEW && now - restUntilNanos >= 0) {
      Arrays.stream(all)
          .filter(each -> each.depth() > 0 && !each.lifecycle().hasChunks())
          .forEach(draining::add);
      beganNanos = now;
      handlerWaits = false;
    }
    boolean hangs = !handlerWaits && now - beganNanos > HANG_NANOS;
    return !draining.isEmpty() && unusedPermits > FEW && !hangs;
  }

  /**
   * Passes each partition that is held back to {@code resubscribe}, which returns whether it could.
   */
  void resubscribeDrained(Predicate<PartitionConsumer> resubscribe) {
    draining.removeIf(resubscribe);
  }

  /**
   * Must be called when a handler asks for a message. It waits for the other handlers about as long
   * as its own call took, and one more second. Then the attempt is given up, because a call may
   * never end.
   */
  void handlerIsFree() {
    if (draining.isEmpty()) {
      return;
    }
    long now = System.nanoTime();
    if (!handlerWaits) {
      handlerWaits = true;
      deadlineNanos = now + (now - beganNanos) + MIN_WAIT_NANOS;
    } else if (now - deadlineNanos > 0) {
      draining.clear();
      restUntilNanos = now + REST_NANOS;
    }
  }

  /**
   * Returns whether handlers must get no message of a partition. They still get the rest of a batch
   * that they have begun, because the broker may redeliver the whole batch.
   */
  boolean holdsBack(PartitionConsumer partition) {
    return !draining.isEmpty() && draining.contains(partition) && !partition.isWithinBatch();
  }
}
