package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.pulsar.internal.admin.Seek;
import io.floatvalve.pulsar.internal.admin.SubscriptionKeeper;
import io.floatvalve.pulsar.internal.client.TopicNames;
import io.floatvalve.pulsar.internal.message.EncodedSchema;
import io.floatvalve.pulsar.internal.message.Undecryptable;
import io.floatvalve.pulsar.internal.retry.CopyRefusal;
import io.floatvalve.pulsar.internal.retry.CopySender;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.jspecify.annotations.Nullable;

/**
 * Opens the producers that replay dead letters. They publish to retry topics, because no other
 * subscription reads those. Used by one thread.
 */
final class ReplayProducers {
  private record Target(String origin, String schemaVersion, Set<String> keys) {}

  private final PulsarClient client;
  private final String subscription;
  private final @Nullable CryptoKeyReader keyReader;
  private final Map<Target, CompletableFuture<Producer<byte[]>>> producers = new HashMap<>();

  ReplayProducers(PulsarClient client, String subscription, @Nullable CryptoKeyReader keyReader) {
    this.client = client;
    this.subscription = subscription;
    this.keyReader = keyReader;
  }

  /** Returns a producer with the schema and the encryption keys of a dead letter. */
  CompletableFuture<Producer<byte[]>> forLetter(Message<byte[]> letter, String origin) {
    Set<String> keys =
        letter.getEncryptionCtx().map(context -> context.getKeys().keySet()).orElse(Set.of());
    if (!keys.isEmpty() && (keyReader == null || Undecryptable.count(letter) > 0)) {
      return CompletableFuture.failedFuture(
          new CopyRefusal(
              "the message is encrypted. Pass its keys to PulsarMessaging.deadLetters"));
    }
    return producers.computeIfAbsent(
        new Target(origin, Arrays.toString(letter.getSchemaVersion()), keys),
        target -> EncodedSchema.writerOf(letter).thenCompose(schema -> open(target, schema)));
  }

  /** Without the subscription on the origin, nobody would ever read the retry topic. */
  private CompletableFuture<Producer<byte[]>> open(Target target, @Nullable SchemaInfo schema) {
    String origin = TopicNames.persistent(target.origin());
    String topic = TopicNames.retryTopic(origin, subscription);
    ProducerBuilder<byte[]> builder =
        CopySender.newProducer(client, schema, DeadLetterReader.TIMEOUT)
            .topic(topic)
            .enableChunking(true);
    if (keyReader != null && !target.keys().isEmpty()) {
      builder.cryptoKeyReader(keyReader);
      target.keys().forEach(builder::addEncryptionKey);
    }
    return Seek.requireSubscription(client, origin, subscription)
        .thenCompose(nothing -> SubscriptionKeeper.create(client, topic, subscription))
        .thenCompose(nothing -> builder.createAsync());
  }

  /** Does not wait. */
  void close() {
    for (CompletableFuture<Producer<byte[]>> producer : producers.values()) {
      var unused = producer.thenCompose(Producer::closeAsync);
    }
  }
}
