package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader.Route;
import io.floatvalve.pulsar.internal.admin.Seek;
import io.floatvalve.pulsar.internal.admin.SubscriptionKeeper;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import io.floatvalve.pulsar.internal.client.KeyCheck;
import io.floatvalve.pulsar.internal.client.TopicNames;
import io.floatvalve.pulsar.internal.message.FailureProperties;
import io.floatvalve.pulsar.internal.retry.CannotRepublishException;
import io.floatvalve.pulsar.internal.retry.RepublishProducers;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.jspecify.annotations.Nullable;

/**
 * Opens the producers that replay dead letters. By default they publish to retry topics, because no
 * other subscription reads those. Used by one thread.
 */
final class ReplayProducers {
  static final String ENCRYPTED =
      "the message is encrypted. Pass its keys to PulsarMessaging.deadLetters";

  /** The subscription is the one that failed, or the reading one if the dead letter names none. */
  private record Target(
      String destination,
      String subscription,
      boolean plain,
      String schemaVersion,
      Set<String> keys) {}

  private final PulsarClient client;
  private final String deadLetterTopic;
  private final String ownSubscription;
  private final @Nullable CryptoKeyReader keyReader;
  private final Map<Target, CompletableFuture<Producer<byte[]>>> producers = new HashMap<>();

  ReplayProducers(
      PulsarClient client,
      String deadLetterTopic,
      String ownSubscription,
      @Nullable CryptoKeyReader keyReader) {
    this.client = client;
    this.deadLetterTopic = deadLetterTopic;
    this.ownSubscription = ownSubscription;
    this.keyReader = keyReader;
  }

  /** Returns a producer with the schema and the encryption keys of a dead letter. */
  CompletableFuture<Producer<byte[]>> forLetter(
      Map<String, String> properties,
      ReplayMetadata details,
      Supplier<CompletableFuture<@Nullable SchemaInfo>> schema,
      Route route) {
    Set<String> keys = details.encryptionKeys();
    if (details.isUndecrypted() || (!keys.isEmpty() && keyReader == null)) {
      return fail(ENCRYPTED);
    }
    String named = details.subscription();
    String failed = named == null ? FailureProperties.subscription(properties) : named;
    return producers.computeIfAbsent(
        new Target(
            TopicNames.withoutPartition(route.name()),
            Objects.requireNonNullElse(failed, ownSubscription),
            FailureProperties.isOfPlainClient(properties),
            Arrays.toString(details.schemaVersion()),
            keys),
        target -> schema.get().thenCompose(info -> open(target, route, info)));
  }

  private CompletableFuture<Producer<byte[]>> open(
      Target target, Route route, @Nullable SchemaInfo schema) {
    String chosen = route.chosen();
    return (chosen == null
            ? prepareRetryTopic(target, route)
            : checkChosen(chosen, target.subscription()))
        .thenCompose(topic -> KeyCheck.createProducer(builder(target, schema).topic(topic)));
  }

  private ProducerBuilder<byte[]> builder(Target target, @Nullable SchemaInfo schema) {
    ProducerBuilder<byte[]> builder =
        RepublishProducers.newProducer(client, schema).enableChunking(true);
    if (keyReader != null && !target.keys().isEmpty()) {
      builder.cryptoKeyReader(keyReader);
      target.keys().forEach(builder::addEncryptionKey);
    }
    return builder;
  }

  /**
   * Without the subscription on the origin, nobody would ever read the retry topic. A consumer of
   * Pulsar's own client that reads it has subscribed there at its start.
   */
  private CompletableFuture<String> prepareRetryTopic(Target target, Route route) {
    String subscription = target.subscription();
    String origin = TopicNames.persistent(route.origin());
    String topic = TopicNames.retryTopic(origin, subscription);
    String unread =
        "nobody reads "
            + topic
            + ". Give the consumer enableRetry(true), or name a topic with --to"
            + " (replayTo in Java). Every subscription of that topic receives the message";
    return Seek.requireSubscription(client, origin, subscription)
        .thenCompose(
            nothing ->
                target.plain()
                    ? failIfMissing(Seek.requireSubscription(client, topic, subscription), unread)
                    : SubscriptionKeeper.create(client, topic, subscription))
        .thenApply(nothing -> topic);
  }

  /** A topic without a subscription confirms a message, and drops it. */
  private CompletableFuture<String> checkChosen(String chosen, String subscription) {
    String topic = TopicNames.persistent(chosen);
    if (TopicNames.withoutPartition(topic).equals(TopicNames.withoutPartition(deadLetterTopic))) {
      return fail("the destination must be another topic");
    }
    CompletableFuture<Void> checked =
        failIfMissing(
            Seek.requireSubscription(client, topic, subscription),
            "the topic has no subscription '"
                + subscription
                + "'. Correct its name, or create"
                + " the subscription");
    return checked.thenApply(nothing -> topic);
  }

  private static CompletableFuture<Void> failIfMissing(CompletableFuture<Void> check, String why) {
    return check.exceptionallyCompose(
        failure ->
            ClientErrors.openFailureKind(ClientErrors.cause(failure)) == Kind.NOT_FOUND
                ? fail(why)
                : check);
  }

  private static <T> CompletableFuture<T> fail(String why) {
    return CompletableFuture.failedFuture(new CannotRepublishException(why));
  }

  /** Closes the producers, so that a later dead letter gets a new one. Does not wait. */
  void close() {
    for (CompletableFuture<Producer<byte[]>> producer : producers.values()) {
      var unused = producer.thenCompose(Producer::closeAsync);
    }
    producers.clear();
  }
}
