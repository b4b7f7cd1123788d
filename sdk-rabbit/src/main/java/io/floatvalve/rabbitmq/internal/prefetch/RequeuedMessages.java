package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Keeps the requeued messages of a quorum queue from an ordered consumer's handlers until all have
 * arrived, and restores their order.
 *
 * <p>The queue sends requeued messages first, in the order in which it has taken them back. So if
 * it has taken back 1 to 40, and a channel receives 1 to 6 and ends, the next one gets 7 to 40 and
 * then 1 to 6. But the queue also counts each requeue. A message can get behind a younger one only
 * by being requeued more often, and a younger one never gets a higher count. So a stable sort by
 * that count finds the original order. That does not hold for dead-lettered messages, which bring
 * the count of their earlier queue along, so they stay in the order of their arrival.
 *
 * <p>Guarded by the lock of the subscription, except {@link #isCollecting}.
 */
final class RequeuedMessages {
  private final ConsumedQueue queue;
  private final WaitingMessages waiting;
  private volatile boolean collecting;
  private boolean sorts = true;
  private boolean anyDeadLettered;
  private boolean lastWasRejected;
  private boolean tooMany; // whether the queue has more of them than the channel can receive

  RequeuedMessages(ConsumedQueue queue, WaitingMessages waiting) {
    this.queue = queue;
    this.waiting = waiting;
  }

  /** The first message that is not redelivered shows that all requeued ones have arrived. */
  void received(ReceivedMessage message) {
    if (message.redelivered()) {
      collecting |= sorts && !tooMany;
      Object deaths = message.header("x-death");
      anyDeadLettered |= deaths != null;
      lastWasRejected =
          deaths instanceof List<?> all && !all.stream().allMatch(RequeuedMessages::isExpiry);
    } else {
      release(false);
    }
  }

  private static boolean isExpiry(Object death) {
    return death instanceof Map<?, ?> fields
        && "expired".equals(String.valueOf(fields.get("reason")));
  }

  /** Lets the handlers have the messages that have arrived. */
  void release(boolean othersRemain) {
    tooMany = othersRemain;
    if (collecting && !anyDeadLettered) {
      waiting.sort(Comparator.comparingLong(queue::requeuesOf).reversed());
    }
    anyDeadLettered = false;
    collecting = false;
  }

  /** Must be called if a failed message is requeued. Sorting would put it first again and again. */
  void stopSorting() {
    sorts = false;
  }

  boolean isCollecting() {
    return collecting;
  }

  /** A message that was rejected elsewhere can be marked as redelivered at its first delivery. */
  boolean mayBeNew() {
    return lastWasRejected;
  }

  long requeuesOfFirst() {
    ReceivedMessage first = waiting.peek();
    return first == null ? 0 : Math.max(0, queue.requeuesOf(first));
  }

  long bytes() {
    return waiting.bytes();
  }
}
