package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.message.Undecryptable;
import io.floatvalve.pulsar.internal.permits.ReceiveQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerStats;
import org.apache.pulsar.client.api.Message;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the entries of one partition that Pulsar's client could not read, because they are corrupt
 * or cannot be decrypted. An entry is a batch or a single message. A message that cannot be
 * decrypted is logged and skipped, and stays unacknowledged for a consumer that has the key.
 *
 * <p>The count is a metric, and it also shows that permits are lost. For example, a corrupt batch
 * of 100 messages uses 100 permits, but the client returns only one, so the broker may stop
 * sending. {@link PartitionLifecycle} then resubscribes. For a batch that cannot be decrypted, this
 * class grants the missing permits itself if the receive queue allows that.
 *
 * <p>Guarded by the lock of the {@link CurrentConsumer}, except for {@link #skipIfUndecryptable}
 * and what {@link #handleReplaced} returns.
 */
final class UnreadableEntries {
  private static final Logger LOG = LoggerFactory.getLogger(UnreadableEntries.class);

  // The number of unreadable entries that are missing in the statistics of Pulsar's client.
  private final AtomicLong uncounted = new AtomicLong();
  private final AtomicLong otherUndecryptable = new AtomicLong(); // not included in `uncounted`
  private final AtomicLong ofEarlierConsumers = new AtomicLong();
  private long repaired; // entries whose permits the broker has received again
  private final boolean decrypts;

  UnreadableEntries(boolean decrypts) {
    this.decrypts = decrypts;
  }

  /**
   * Returns whether a message cannot be decrypted, and counts it if so. It stays unacknowledged, so
   * that a consumer with the right key can handle it later.
   */
  boolean skipIfUndecryptable(Message<?> message, @Nullable ReceiveQueue queue) {
    int messages = Undecryptable.count(message, decrypts);
    if (messages <= 0) {
      return false;
    }
    // The batch has used one permit for each message, but Pulsar's client returns only one permit.
    int lost = queue != null && queue.grant(messages - 1) ? 0 : 1;
    uncounted.addAndGet(lost);
    otherUndecryptable.addAndGet(messages - lost);
    LOG.warn(
        "{}: message {} cannot be decrypted and stays in the topic. Set a cryptoKeyReader with its"
            + " private key and restart the consumer.",
        message.getTopicName(),
        message.getMessageId());
    return true;
  }

  /**
   * Returns whether there are unreadable entries whose permits the broker has not received again.
   */
  boolean hasLostPermits(Consumer<?> consumer) {
    return count(consumer) != repaired;
  }

  /** Must be called after a reconnect, because the client then grants all permits again. */
  void handleReconnected(Consumer<?> consumer) {
    repaired = count(consumer);
  }

  /**
   * Must be called when the given Pulsar consumer is replaced. Returns a task to run when it is
   * closed, because it can discard further entries until then.
   */
  Runnable handleReplaced(Consumer<?> consumer) {
    long counted = countedByClient(consumer);
    ofEarlierConsumers.addAndGet(counted + uncounted.getAndSet(0));
    repaired = 0;
    return () -> ofEarlierConsumers.addAndGet(countedByClient(consumer) - counted);
  }

  /**
   * Returns the number of unreadable entries, except for those in the statistics of the current
   * Pulsar consumer.
   */
  long countExceptCurrent() {
    return ofEarlierConsumers.get() + uncounted.get() + otherUndecryptable.get();
  }

  /** Returns the number of unreadable entries since this Pulsar consumer was created. */
  long count(Consumer<?> consumer) {
    return uncounted.get() + countedByClient(consumer);
  }

  @SuppressWarnings("deprecation") // there is no other public counter
  static long countedByClient(Consumer<?> consumer) {
    ConsumerStats stats = consumer.getStats();
    return stats.getTotalReceivedFailed() + stats.getNumReceiveFailed();
  }
}
