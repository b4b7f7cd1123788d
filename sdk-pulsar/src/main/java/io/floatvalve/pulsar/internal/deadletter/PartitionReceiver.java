package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.pulsar.internal.permits.ResizableReceiveQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;

/**
 * One consumer of Pulsar's client on one partition, until it loses its connection or exceeds its
 * {@link ReadAheadLimit}. It is then <i>stale</i>, and delivers nothing more, because the messages
 * from before and after a reconnection look the same. Never blocks. Used by one thread.
 */
final class PartitionReceiver {
  private final Consumer<byte[]> consumer;
  private final ReadAheadLimit limit;
  private final Runnable wake;
  private final long earlierLoss;
  private final CompletableFuture<Position> firstMarkDelete;
  private final AtomicInteger missingReceipts = new AtomicInteger();
  private final AtomicInteger missingChecks = new AtomicInteger();
  private @Nullable CompletableFuture<Void> uncheckedReceipt;
  private @Nullable CompletableFuture<Message<byte[]>> head;
  private volatile @Nullable Throwable failure;

  PartitionReceiver(Consumer<byte[]> consumer, ReadAheadLimit limit, Runnable wake) {
    this.consumer = consumer;
    this.limit = limit;
    this.wake = wake;
    earlierLoss = consumer.getLastDisconnectedTimestamp();
    firstMarkDelete =
        ResizableReceiveQueue.markDeletePosition(consumer)
            .thenApply(Position::ofEntry)
            .exceptionally(unknown -> Position.START);
    var unused = firstMarkDelete.thenRun(wake);
  }

  /** Returns a position up to which nothing will arrive, because all is acknowledged. */
  Position acknowledgedBefore() {
    return firstMarkDelete.getNow(Position.START);
  }

  /** Asks the broker for the last entry of the partition. */
  CompletableFuture<Position> lastEntry() {
    return consumer
        .getLastMessageIdsAsync()
        .thenApply(ids -> (MessageIdAdv) ids.get(0))
        .thenApply(id -> id.getEntryId() < 0 ? Position.START : Position.ofEntry(id));
  }

  /** Returns the next message without removing it, or null if none has arrived. */
  @Nullable Message<byte[]> peek() {
    if (head == null) {
      head = receive();
    }
    Message<byte[]> message =
        head.isDone() && !head.isCompletedExceptionally() ? head.join() : null;
    return isStale() ? null : message;
  }

  /** Tries the receive queue first, because {@code receiveAsync} always takes another thread. */
  private CompletableFuture<Message<byte[]>> receive() {
    try {
      Message<byte[]> queued = consumer.receive(0, TimeUnit.MILLISECONDS);
      if (queued != null) {
        return CompletableFuture.completedFuture(queued);
      }
    } catch (PulsarClientException e) {
      // `receiveAsync` ignores an interrupt, and reports each other cause itself.
    }
    CompletableFuture<Message<byte[]>> arrival = consumer.receiveAsync();
    watch(arrival, () -> {});
    return arrival;
  }

  /** Removes the result of {@link #peek}. */
  void remove(Message<byte[]> peeked) {
    head = null;
    limit.release(peeked);
  }

  /** Takes no list, because for a list, Pulsar's client reports success without a connection. */
  void acknowledge(MessageId id) {
    missingReceipts.incrementAndGet();
    uncheckedReceipt = consumer.acknowledgeAsync(id);
    watch(uncheckedReceipt, missingReceipts::decrementAndGet);
  }

  /**
   * Sends a request after the receipt of the latest acknowledgement. A broker that is unloading the
   * topic sends receipts for some that it ignores, and only then closes the consumer. So a receipt
   * counts for certain only if the consumer outlives one more round trip.
   */
  void checkReceipts() {
    if (uncheckedReceipt != null) {
      missingChecks.incrementAndGet();
      watch(
          uncheckedReceipt.thenCompose(nothing -> lastEntry()),
          () -> missingChecks.addAndGet(hasLostItsConnection() ? 0 : -1));
      uncheckedReceipt = null;
    }
  }

  private void watch(CompletableFuture<?> response, Runnable onSuccess) {
    var unused =
        response.whenComplete(
            (result, cause) -> {
              if (cause == null) {
                onSuccess.run();
              } else {
                failure = cause;
              }
              wake.run();
            });
  }

  int missingReceipts() {
    return missingReceipts.get();
  }

  boolean hasUncheckedAcknowledgements() {
    return uncheckedReceipt != null || missingReceipts.get() > 0 || missingChecks.get() > 0;
  }

  /** Returns why a request has failed, or null. */
  @Nullable Throwable failure() {
    return failure;
  }

  boolean isStale() {
    return hasLostItsConnection() || hasReadTooFar();
  }

  boolean hasLostItsConnection() {
    return consumer.getLastDisconnectedTimestamp() != earlierLoss;
  }

  boolean hasReadTooFar() {
    return limit.isExceeded();
  }

  boolean isConnected() {
    return consumer.isConnected();
  }

  CompletableFuture<Void> close() {
    return consumer.closeAsync();
  }
}
