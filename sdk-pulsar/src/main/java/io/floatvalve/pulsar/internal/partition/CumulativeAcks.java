package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.message.EntryId;
import io.floatvalve.pulsar.internal.permits.ReceiveQueue;
import io.floatvalve.pulsar.internal.permits.ResizableReceiveQueue;
import java.util.function.BooleanSupplier;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds cumulative acknowledgements for one partition of a durable subscription with {@code
 * readCompacted}. The messages that compaction has removed never arrive, so individual
 * acknowledgements leave the subscription before the first of them. Does nothing for any other
 * subscription.
 *
 * <p>A cumulative acknowledgement also covers messages that have not arrived. So it is sent only
 * while the delivery is known to be uninterrupted: from the first permit until a reconnect, a
 * takeover by another consumer, a chunk, or a message that cannot be decrypted. After that, a gap
 * between two messages causes a warning.
 *
 * <p>Clients before 4.0 hide chunks, and 4.0 with a key reader hides undecryptable messages. With
 * these, there are only the warnings. The client also drops all messages up to its last cumulative
 * acknowledgement, even after another client's seek, so the receive queue makes it forget that
 * position.
 */
final class CumulativeAcks {
  private static final Logger LOG = LoggerFactory.getLogger(CumulativeAcks.class);

  private record Run(
      ResizableReceiveQueue queue, BooleanSupplier uninterrupted, FinishedPosition finished) {}

  private final String topic;
  private final Subscription subscription;
  private final FailoverRole role;
  private final boolean needed;
  private boolean started; // guarded by the lock of the CurrentConsumer
  private volatile @Nullable Run run;
  private @Nullable MessageIdAdv previous; // used by the thread that receives messages

  CumulativeAcks(String topic, Subscription subscription, FailoverRole role) {
    this.topic = topic;
    this.subscription = subscription;
    this.role = role;
    this.needed =
        subscription.readsCompacted()
            && subscription.keepsUnacknowledged()
            && !subscription.isRetryTopic(topic);
  }

  /**
   * Must be called before the first permit is sent, and returns whether it may be. A Failover
   * consumer waits until it is active, because during a takeover the broker would use its permits
   * for newer messages first.
   */
  boolean tryStart(Consumer<?> consumer, ReceiveQueue receiveQueue) {
    if (!needed
        || started
        || !subscription.receivesUndecryptable()
        || !(receiveQueue instanceof ResizableReceiveQueue queue)
        || !queue.canAcknowledgeCumulatively()) {
      return true;
    }
    long connection = consumer.getLastDisconnectedTimestamp();
    int generation = role.queueGeneration();
    boolean failover = subscription.isFailover();
    if (!consumer.isConnected() || (failover && role.state() != FailoverRole.State.ACTIVE)) {
      return false;
    }
    if (failover) {
      role.rewindBeforeFirstPermit(consumer);
    }
    started = true;
    run =
        new Run(
            queue,
            () ->
                consumer.getLastDisconnectedTimestamp() == connection
                    && !role.hasEnded(generation)
                    && !queue.hasSeenChunks(),
            new FinishedPosition());
    return true;
  }

  void recordReceived(MessageId message) {
    if (!needed) {
      return;
    }
    MessageIdAdv id = (MessageIdAdv) message;
    Run current = run;
    if (current != null && current.uninterrupted.getAsBoolean()) {
      current.finished.recordReceived(id);
    } else if (previous != null
        && hasGap(previous, id)
        && subscription.history().shouldLog(TopicHistory.Warning.COMPACTED_BACKLOG)) {
      LOG.warn(
          "{}: messages that compaction has removed stay in the backlog of subscription '{}', so"
              + " later ones can be handled again after a restart. A cumulative acknowledgement is"
              + " not safe after a reconnect or a failover, or with chunked or undecryptable"
              + " messages. Make the handler idempotent, or use a non-durable subscription.",
          topic,
          subscription.name());
    }
    previous = id;
  }

  private static boolean hasGap(MessageIdAdv before, MessageIdAdv message) {
    MessageIdAdv firstChunk = message.getFirstChunkMessageId();
    MessageIdAdv id = firstChunk == null ? message : firstChunk;
    boolean sameLedger = id.getLedgerId() == before.getLedgerId();
    long step = id.getEntryId() - (sameLedger ? before.getEntryId() : -1);
    if (!EntryId.isAfter(id, before)) {
      return step == 0 && id.getBatchIndex() > before.getBatchIndex() + 1;
    }
    return step > 1 || id.getBatchIndex() > 0 || before.getBatchIndex() < before.getBatchSize() - 1;
  }

  void recordFinished(MessageId message) {
    Run current = run;
    if (current != null) {
      current.finished.recordFinished((MessageIdAdv) message);
    }
  }

  /** Must be called when a message is skipped, or the Pulsar consumer is replaced. */
  void stop() {
    run = null;
  }

  /** Acknowledges all that is finished. Caller must hold the lock of the CurrentConsumer. */
  void send() {
    Run current = run;
    if (current != null) {
      EntryId position = current.finished.takeIfMoved();
      if (position != null && current.uninterrupted.getAsBoolean()) {
        current.queue.acknowledgeCumulatively(position);
      }
    }
  }
}
