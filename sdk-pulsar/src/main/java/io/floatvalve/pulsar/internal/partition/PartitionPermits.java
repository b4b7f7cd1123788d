package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.client.ConnectionState;
import io.floatvalve.pulsar.internal.partition.CurrentConsumer.Phase;
import io.floatvalve.pulsar.internal.permits.ReceiveQueue;
import org.apache.pulsar.client.api.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Controls how many messages the broker may send for one partition. It resizes the receive queue to
 * follow the prefetch, pauses the requests for messages, and replaces permits that Pulsar's client
 * has lost.
 *
 * <p>Subscribing completes before the client adds the initial permits, and resizing earlier can
 * stop the consumer for good. So a resize waits for them, also after a reconnect.
 *
 * <p>The client's own options cannot replace this class. {@code autoScaledReceiverQueueSizeEnabled}
 * never shrinks the queue for a slow handler, and has almost no effect on partitioned topics. After
 * {@code pause()}, granted permits stay valid. A {@code messageListener} moves up to 1,000 messages
 * to an executor. A receive queue of 0 is slow, and supports neither batches nor several topics.
 * And one consumer for several topics returns permits when messages move to its internal queue, not
 * when they are taken.
 */
final class PartitionPermits {
  private static final Logger LOG = LoggerFactory.getLogger(PartitionPermits.class);
  private static final int CHECKS_BEFORE_REPAIR = 4;

  private final String topic;
  private final Subscription subscription;
  private final CurrentConsumer current;
  private final ConnectionState connection;
  private final CumulativeAcks cumulativeAcks;

  // The lock of `current` guards the following fields.
  private volatile int prefetch; // also read without the lock
  private boolean prefetchSet;
  private long deliveringSinceNanos;
  private boolean paused;
  private boolean stopped;
  private int checksWithLostPermits;

  PartitionPermits(PartitionParts parts, int prefetch) {
    this.topic = parts.topic();
    this.subscription = parts.subscription();
    this.current = parts.current();
    this.connection = parts.connection();
    this.cumulativeAcks = parts.cumulativeAcks();
    this.prefetch = Math.max(minPrefetch(), prefetch);
  }

  private int minPrefetch() {
    return connection.isReconnected() || !subscription.resizable()
        ? subscription.minQueueAfterReconnect()
        : 1;
  }

  int prefetch() {
    return prefetch;
  }

  /**
   * Starts the delivery of messages. Returns false if Pulsar's client has not granted the initial
   * permits yet.
   */
  boolean startDelivery() {
    synchronized (current) {
      ReceiveQueue q = current.queue();
      Consumer<byte[]> c = current.consumer();
      if (q == null || c == null || current.isResubscribing()) {
        return false;
      }
      if (current.phase() == Phase.OPENING && q.hasInitialPermits()) {
        current.enter(Phase.READY);
      }
      if (current.phase() == Phase.READY
          && prefetchSet
          && !stopped
          && cumulativeAcks.tryStart(c, q)) {
        q.resize(prefetch);
        current.enter(Phase.DELIVERING);
        deliveringSinceNanos = System.nanoTime();
        if (!paused) {
          c.resume();
        }
      }
      return current.phase() != Phase.OPENING;
    }
  }

  /** Caller must hold the lock. */
  long deliveringSinceNanos() {
    return deliveringSinceNanos;
  }

  /**
   * Pauses or resumes the requests for messages. Messages that were already requested still arrive.
   */
  void setPaused(boolean pause) {
    synchronized (current) {
      paused = pause;
      Consumer<byte[]> c = current.consumer();
      if (c == null
          || current.phase() == Phase.OPENING
          || current.phase() == Phase.READY
          || stopped) {
        return;
      }
      if (pause) {
        c.pause();
      } else {
        c.resume();
      }
    }
  }

  /**
   * Sets how many messages to prefetch, at least 1. The broker delivers no message before the first
   * call.
   */
  void setPrefetch(int messages) {
    synchronized (current) {
      prefetch = Math.max(minPrefetch(), messages);
      prefetchSet = true;
      if (startDelivery()) {
        resizeReceiveQueue();
      }
    }
  }

  /** Makes the receive queue as large as the prefetch. Making it smaller can take several calls. */
  void resizeReceiveQueue() {
    synchronized (current) {
      ReceiveQueue q = current.queue();
      Consumer<byte[]> c = current.consumer();
      if (q == null || c == null || current.phase() != Phase.DELIVERING) {
        return;
      }
      int size = q.size();
      // After a reconnect, Pulsar's client must first send permits for the current size.
      if (prefetch < size
          || (prefetch > size
              && connection.hasSentPermits(c.getLastDisconnectedTimestamp(), System.nanoTime()))) {
        q.resize(prefetch);
      }
    }
  }

  /** Replaces permits that were missing at several checks in a row. Caller must hold the lock. */
  void repair(ReceiveQueue q) {
    checksWithLostPermits =
        current.phase() == Phase.DELIVERING && q.unsentPermits() + q.depth() < 0
            ? checksWithLostPermits + 1
            : 0;
    if (checksWithLostPermits >= CHECKS_BEFORE_REPAIR) {
      checksWithLostPermits = 0;
      int granted = q.replaceLostPermits();
      if (granted > 0) {
        LOG.warn(
            "{}: Pulsar's client has lost permits. Floatvalve has sent {} new ones to the broker,"
                + " so no action is needed.",
            topic,
            granted);
      }
    }
  }

  /** Caller must hold the lock. */
  void handleLostConnection() {
    checksWithLostPermits = 0;
  }

  /** Stops requesting messages from the broker. */
  void stop() {
    synchronized (current) {
      stopped = true;
      Consumer<byte[]> c = current.consumer();
      if (c != null) {
        c.pause();
      }
    }
  }

  /** Like {@link #stop}, for a Pulsar consumer that is being closed. Caller must hold the lock. */
  void markStopped() {
    stopped = true;
  }

  /** Caller must hold the lock. */
  boolean isStopped() {
    return stopped;
  }

  int size() {
    ReceiveQueue q = current.queue();
    return q == null ? 0 : q.size();
  }

  int unsentPermits() {
    ReceiveQueue q = current.queue();
    return q == null ? 0 : q.unsentPermits();
  }
}
