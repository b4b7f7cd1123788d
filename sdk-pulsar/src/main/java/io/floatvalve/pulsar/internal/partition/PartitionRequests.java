package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.client.ConnectionState;
import io.floatvalve.pulsar.internal.message.EntryId;
import io.floatvalve.pulsar.internal.permits.ResizableReceiveQueue;
import java.time.Duration;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.jspecify.annotations.Nullable;

/** Asks the broker about one partition, through its Pulsar consumer. No method waits. */
public final class PartitionRequests {
  private final CurrentConsumer current;
  private final ConnectionState connection;
  private final Queue<CompletableFuture<?>> unanswered = new ConcurrentLinkedQueue<>();
  private boolean closed; // guarded by the lock of `current`

  PartitionRequests(PartitionParts parts) {
    this.current = parts.current();
    this.connection = parts.connection();
  }

  /** See {@link ResizableReceiveQueue#markDeletePosition}. */
  public CompletableFuture<MessageIdAdv> markDeletePosition() {
    return current.queue() instanceof ResizableReceiveQueue q && connection.isUp()
        ? track(q.markDeletePosition())
        : CompletableFuture.failedFuture(new IllegalStateException("the position is unknown"));
  }

  /** Asks the broker whether the subscription has acknowledged all messages, also delayed ones. */
  CompletableFuture<Boolean> isDrained() {
    // In this order, because a retry is acknowledged only after the next one is stored.
    return markDeletePosition()
        .thenCompose(
            position ->
                track(Objects.requireNonNull(current.consumer()).getLastMessageIdsAsync())
                    .thenApply(ids -> (MessageIdAdv) ids.get(0))
                    .thenApply(last -> last.getEntryId() < 0 || !EntryId.isAfter(last, position)));
  }

  /** Returns null without a connection, because Pulsar's client would then retry and log. */
  @Nullable CompletableFuture<Duration> measureRoundTrip() {
    synchronized (current) { // a request that follows the closing would be rejected
      Consumer<byte[]> c = current.consumer();
      if (c == null || closed || current.isResubscribing() || !c.isConnected()) {
        return null;
      }
      long sent = System.nanoTime();
      return track(
          c.getLastMessageIdsAsync().thenApply(ids -> Duration.ofNanos(System.nanoTime() - sent)));
    }
  }

  /** Ends the measuring. The result completes when each request has its response, or has failed. */
  CompletableFuture<Void> close() {
    synchronized (current) {
      closed = true;
    }
    return CompletableFuture.allOf(unanswered.toArray(CompletableFuture[]::new))
        .exceptionally(failure -> null);
  }

  private <T> CompletableFuture<T> track(CompletableFuture<T> request) {
    unanswered.removeIf(CompletableFuture::isDone);
    unanswered.add(request);
    return request;
  }
}
