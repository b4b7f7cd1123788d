package io.floatvalve.pulsar.internal.retry;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClientException;

/**
 * Waits for the confirm of one retry or dead letter, and looks at its connection after each
 * timeout.
 *
 * <p>While its producer is connected, the message keeps waiting. A broker that throttles stores it
 * late, so sending it again would create a duplicate. But it fails when it has seen two connections
 * end, because it may be what breaks them, and Pulsar's client would resend it for ever.
 */
final class ConfirmWait {
  /** A producer that was disconnected this recently may just be between two connections. */
  private static final long RECONNECT_MILLIS = 2_000;

  private static final String REPEATED_LOSS =
      "the connection was lost again and again before the confirm. The network may be unstable or"
          + " too slow for the size of the message, or a firewall may reject it";

  private final Producer<byte[]> producer;
  private final Duration timeout;
  private final BooleanSupplier discardProducer;
  private long lastLossMillis;
  private int losses; // how many looks have found a new one

  /**
   * Must be called before the message is sent.
   *
   * @param discardProducer closes the producer, or returns false if it was replaced before
   */
  ConfirmWait(Producer<byte[]> producer, Duration timeout, BooleanSupplier discardProducer) {
    this.producer = producer;
    this.timeout = timeout;
    this.discardProducer = discardProducer;
    this.lastLossMillis = producer.getLastDisconnectedTimestamp();
  }

  CompletableFuture<MessageId> await(CompletableFuture<MessageId> confirm) {
    return confirm
        .copy()
        .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
        .exceptionallyCompose(failure -> confirm.isDone() ? confirm : look(confirm));
  }

  private CompletableFuture<MessageId> look(CompletableFuture<MessageId> confirm) {
    long loss = producer.getLastDisconnectedTimestamp();
    losses += loss == lastLossMillis ? 0 : 1;
    lastLossMillis = loss;
    if (losses >= 2) {
      return giveWay();
    }
    return producer.isConnected() || System.currentTimeMillis() - loss < RECONNECT_MILLIS
        ? await(confirm)
        : CompletableFuture.failedFuture(new PulsarClientException.NotConnectedException());
  }

  /** The message that closes the producer fails late, so that those behind it are sent first. */
  private CompletableFuture<MessageId> giveWay() {
    long pause = discardProducer.getAsBoolean() ? timeout.toNanos() : 0;
    CompletableFuture<MessageId> result = new CompletableFuture<>();
    CompletableFuture.delayedExecutor(pause, TimeUnit.NANOSECONDS, Runnable::run)
        .execute(() -> result.completeExceptionally(new PulsarClientException(REPEATED_LOSS)));
    return result;
  }
}
