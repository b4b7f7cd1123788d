package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.internal.spi.TopicPattern;
import io.floatvalve.pulsar.internal.client.NativeSettings;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a consumer that exist only for Pulsar.
 *
 * @param type the subscription type; null for the default, which depends on the required order
 * @param position where a new subscription begins
 * @param schema the schema of the messages, which the broker checks; null for none
 * @param custom the application's changes to the settings of Pulsar's consumer
 * @param pattern chooses the topics; null if the application has named them
 * @param history belongs to this consumer alone
 */
public record SubscriptionSettings(
    @Nullable SubscriptionType type,
    SubscriptionInitialPosition position,
    @Nullable Schema<?> schema,
    NativeSettings<ConsumerBuilder<?>> custom,
    @Nullable TopicPattern pattern,
    TopicHistory history) {
  private static final Set<String> RESERVED =
      Set.of(
          "topic",
          "topics",
          "topicsPattern",
          "patternAutoDiscoveryPeriod",
          "subscriptionTopicsMode",
          "topicConfiguration",
          "subscriptionName",
          "subscriptionType",
          "receiverQueueSize",
          "autoScaledReceiverQueueSizeEnabled",
          "maxTotalReceiverQueueSizeAcrossPartitions",
          "startPaused",
          "autoUpdatePartitions",
          "messageListener",
          "messageListenerExecutor",
          "batchReceivePolicy",
          "messagePayloadProcessor",
          "poolMessages",
          "ackTimeout",
          "ackTimeoutTickTime",
          "ackTimeoutRedeliveryBackoff",
          "negativeAckRedeliveryDelay",
          "negativeAckRedeliveryBackoff",
          "enableRetry",
          "deadLetterPolicy",
          "enableBatchIndexAcknowledgment",
          "cryptoFailureAction",
          "decryptFailListener");

  public static NativeSettings<ConsumerBuilder<?>> custom(Consumer<ConsumerBuilder<?>> settings) {
    return new NativeSettings<>(ConsumerBuilder.class, RESERVED, settings);
  }
}
