package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.pulsar.internal.client.ClientErrors;
import io.floatvalve.pulsar.internal.client.KeyCheck;
import io.floatvalve.pulsar.internal.client.ProducerLimits;
import io.floatvalve.pulsar.internal.client.TokenSupplier;
import io.floatvalve.pulsar.internal.message.EncodedSchema;
import io.floatvalve.pulsar.internal.partition.Subscription;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.CompressionType;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The producers of one consumer's retry and dead-letter topics. Since schema and encryption belong
 * to a producer, there is one for each combination, which its first message creates. Thread-safe.
 */
public final class RepublishProducers {
  /**
   * A setting of Pulsar's producer: the subscription to create if the producer creates the topic.
   * Without a subscription, the broker would not keep the message.
   */
  private static final String INITIAL_SUBSCRIPTION_SETTING = "initialSubscriptionName";

  private static final Logger LOG = LoggerFactory.getLogger(RepublishProducers.class);

  /**
   * After the broker has rejected a producer, messages fail for this long without asking it again.
   */
  private static final Executor AFTER_REJECTION =
      CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS, Runnable::run);

  /**
   * Messages with equal targets use the same producer.
   *
   * @param schema null for none
   */
  record Target(String topic, @Nullable Definition schema, Set<String> keys, boolean chunks) {}

  /** What makes schemas equal, whichever topic and version they come from. */
  record Definition(SchemaType type, ByteBuffer bytes, Map<String, String> properties) {
    static @Nullable Definition of(@Nullable SchemaInfo info) {
      return info == null
          ? null
          : new Definition(info.getType(), ByteBuffer.wrap(info.getSchema()), info.getProperties());
    }
  }

  private final PulsarClient client;
  private final TokenSupplier token;
  private final Subscription subscription;
  private final Map<Target, CompletableFuture<Producer<byte[]>>> producers =
      new ConcurrentHashMap<>();

  RepublishProducers(PulsarClient client, TokenSupplier token, Subscription subscription) {
    this.client = client;
    this.token = token;
    this.subscription = subscription;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the result completes `created`
  CompletableFuture<Producer<byte[]>> get(Target target, @Nullable SchemaInfo schema) {
    CompletableFuture<Producer<byte[]>> created = new CompletableFuture<>();
    CompletableFuture<Producer<byte[]>> known = producers.putIfAbsent(target, created);
    if (known != null) {
      return known;
    }
    CompletableFuture.completedFuture(target)
        .thenCompose(same -> create(target, schema))
        .whenComplete(
            (producer, failure) -> {
              if (failure != null) {
                Executor when =
                    CannotRepublishException.explain(ClientErrors.cause(failure)) == null
                        ? Runnable::run
                        : AFTER_REJECTION;
                when.execute(() -> producers.remove(target, created));
                created.completeExceptionally(failure);
              } else {
                created.complete(producer);
              }
            });
    return created;
  }

  private CompletableFuture<Producer<byte[]>> create(Target target, @Nullable SchemaInfo info) {
    ProducerBuilder<byte[]> b =
        newProducer(client, info)
            .loadConf(Map.of(INITIAL_SUBSCRIPTION_SETTING, subscription.name()))
            .topic(target.topic())
            .enableChunking(target.chunks());
    if (!target.keys().isEmpty()) {
      var reader = subscription.cryptoKeyReader();
      if (reader == null) {
        return CompletableFuture.failedFuture(
            new PulsarClientException.CryptoException(
                "republishing an encrypted message needs a cryptoKeyReader that also returns public keys"));
      }
      b.cryptoKeyReader(reader);
      target.keys().forEach(b::addEncryptionKey);
    }
    return token.explain(KeyCheck.createProducer(b));
  }

  /** Returns the builder of a producer that republishes messages with this schema, or none. */
  public static ProducerBuilder<byte[]> newProducer(
      PulsarClient client, @Nullable SchemaInfo info) {
    Schema<byte[]> schema =
        info == null ? EncodedSchema.of((Schema<?>) null) : EncodedSchema.of(info);
    return ProducerLimits.removeFrom(client.newProducer(schema))
        .enableBatching(false)
        .compressionType(CompressionType.LZ4);
  }

  /**
   * Closes a producer, so that Pulsar's client drops its unconfirmed messages, and the next message
   * creates a new one. Returns false if the producer was replaced before.
   */
  boolean discard(Target target, Producer<byte[]> failed) {
    CompletableFuture<Producer<byte[]>> current = producers.get(target);
    if (current == null
        || !failed.equals(current.exceptionally(failure -> null).getNow(null))
        || !producers.remove(target, current)) {
      return false;
    }
    var unused = close(current);
    return true;
  }

  void closeAllOf(String topic) {
    producers.forEach(
        (target, producer) -> {
          if (target.topic().equals(topic) && producers.remove(target, producer)) {
            var unused = close(producer);
          }
        });
  }

  /** Closes all producers, including those that are still being created. Does not wait. */
  CompletableFuture<Void> close() {
    return CompletableFuture.allOf(
        producers.values().stream()
            .map(RepublishProducers::close)
            .toArray(CompletableFuture[]::new));
  }

  private static CompletableFuture<Void> close(CompletableFuture<Producer<byte[]>> producer) {
    return producer
        .thenCompose(Producer::closeAsync)
        .exceptionally(
            failure -> {
              LOG.debug(
                  "closing the producer of a retry or dead-letter topic failed: {}",
                  ClientErrors.describe(failure));
              return null;
            });
  }
}
