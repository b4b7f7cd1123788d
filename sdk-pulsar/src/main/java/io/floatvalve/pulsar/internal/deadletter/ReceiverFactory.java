package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.pulsar.internal.admin.SubscriptionKeeper;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import io.floatvalve.pulsar.internal.message.EncodedSchema;
import io.floatvalve.pulsar.internal.message.Undecryptable;
import io.floatvalve.pulsar.internal.permits.ArrivalInterceptor;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.ConsumerCryptoFailureAction;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/**
 * Subscribes to the partitions of a dead-letter topic. The consumers are Exclusive: that type
 * delivers in order, counts no redeliveries, and has no limit on unacknowledged messages.
 *
 * <p>The partitions share a read-ahead of 2,000 messages and 16 MiB, because a distant broker
 * delivers at most one receive queue in each round trip. A short queue has 50 messages of any size.
 *
 * @param wake called when a message or a response has arrived
 */
record ReceiverFactory(
    PulsarClient client,
    String subscription,
    EncodedSchema schemas,
    @Nullable CryptoKeyReader keys,
    int partitions,
    Runnable wake) {
  private static final int READ_AHEAD = 2_000;
  private static final long READ_AHEAD_BYTES = 16 << 20;
  private static final int SHORT_QUEUE = 50;
  private static final long BUSY_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long BUSY_PAUSE_MILLIS = 50;

  @SuppressWarnings("unchecked") // `intercept` has a generic varargs parameter
  CompletableFuture<PartitionReceiver> open(String partition, boolean shortQueue) {
    int size = shortQueue ? SHORT_QUEUE : Math.max(SHORT_QUEUE, READ_AHEAD / partitions);
    var limit =
        new ReadAheadLimit(size == SHORT_QUEUE ? Long.MAX_VALUE : READ_AHEAD_BYTES / partitions);
    Supplier<ConsumerBuilder<byte[]>> builder =
        () ->
            builder(partition)
                .receiverQueueSize(size)
                .intercept(new ArrivalInterceptor(limit::admit));
    return subscribe(builder, System.nanoTime() + BUSY_NANOS)
        .thenApply(consumer -> new PartitionReceiver(consumer, limit, wake));
  }

  private ConsumerBuilder<byte[]> builder(String partition) {
    ConsumerBuilder<byte[]> builder =
        client
            .newConsumer(schemas)
            .topic(partition)
            .subscriptionName(subscription)
            .subscriptionType(SubscriptionType.Exclusive)
            .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
            .maxPendingChunkedMessage(0)
            .expireTimeOfIncompleteChunkedMessage(1, TimeUnit.DAYS)
            .enableBatchIndexAcknowledgment(true)
            .acknowledgmentGroupTime(0, TimeUnit.MILLISECONDS)
            .isAckReceiptEnabled(true)
            .cryptoFailureAction(
                keys == null || Undecryptable.CAN_BE_RECOGNIZED
                    ? ConsumerCryptoFailureAction.CONSUME
                    : ConsumerCryptoFailureAction.FAIL);
    return keys == null ? builder : builder.cryptoKeyReader(keys);
  }

  /**
   * A {@link SubscriptionKeeper} of a running consumer uses the subscription for a moment now and
   * then, so this method tries again until the deadline.
   */
  private static CompletableFuture<Consumer<byte[]>> subscribe(
      Supplier<ConsumerBuilder<byte[]>> builder, long deadline) {
    return builder
        .get()
        .subscribeAsync()
        .exceptionallyComposeAsync(
            failure -> {
              if (!(ClientErrors.cause(failure)
                  instanceof PulsarClientException.ConsumerBusyException)) {
                return CompletableFuture.failedFuture(failure);
              }
              if (System.nanoTime() - deadline > 0) {
                throw new BrokerException(
                    Kind.CONFLICT,
                    "the subscription has another consumer. Close it, or try again later",
                    null);
              }
              return subscribe(builder, deadline);
            },
            CompletableFuture.delayedExecutor(
                BUSY_PAUSE_MILLIS, TimeUnit.MILLISECONDS, Runnable::run));
  }
}
