package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.permits.ArrivalTimes;
import io.floatvalve.pulsar.internal.permits.ReceiveQueue;
import org.apache.pulsar.client.api.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The consumer of Pulsar's client that a partition uses now, and its phase. Any thread may read it.
 *
 * <p>This object is also the lock of the partition, which {@link PartitionLifecycle} and {@link
 * PartitionPermits} share.
 */
final class CurrentConsumer {
  /** Each Pulsar consumer goes through these phases, in this order. */
  enum Phase {
    /** Pulsar's client has not granted the initial permits, so the queue must not be resized. */
    OPENING,
    /** Waits for the first prefetch, or for {@link CumulativeAcks#tryStart}. */
    READY,
    DELIVERING,
    /** Is being replaced. The broker takes back the messages of its queue. */
    RESUBSCRIBING
  }

  private volatile @Nullable Consumer<byte[]> consumer;
  private volatile @Nullable ReceiveQueue queue;
  private volatile ArrivalTimes arrivalTimes = new ArrivalTimes();
  private volatile Phase phase = Phase.OPENING;
  private volatile @Nullable String closeReason;

  /** Caller must hold the lock. */
  void set(Consumer<byte[]> subscribed, ReceiveQueue itsQueue, ArrivalTimes times) {
    arrivalTimes = times;
    queue = itsQueue;
    consumer = subscribed;
  }

  /** Caller must hold the lock. */
  void enter(Phase next) {
    phase = next;
  }

  /** Returns null until the partition has subscribed. */
  @Nullable Consumer<byte[]> consumer() {
    return consumer;
  }

  /** Returns null until the partition has subscribed. */
  @Nullable ReceiveQueue queue() {
    return queue;
  }

  ArrivalTimes arrivalTimes() {
    return arrivalTimes;
  }

  Phase phase() {
    return phase;
  }

  boolean isResubscribing() {
    return phase == Phase.RESUBSCRIBING;
  }

  int queued() {
    ReceiveQueue q = queue;
    return q == null || isResubscribing() ? 0 : q.depth();
  }

  void markClosedByClient(String reason) {
    closeReason = reason;
  }

  @Nullable String closeReason() {
    return closeReason;
  }
}
