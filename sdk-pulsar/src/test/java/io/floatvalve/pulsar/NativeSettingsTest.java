package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.pulsar.PublisherIncidentsTest.stored;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Passes settings to Pulsar's builders, as maps and as calls. */
@NeedsPulsar
@Timeout(120)
final class NativeSettingsTest {
  private static final Map<String, Object> BATCHES_OF_FOUR =
      Map.of("batchingMaxMessages", "4", "batchingMaxPublishDelayMicros", 60_000_000);

  /** Publishes with two alternating keys, and returns the order in the topic. */
  private static List<String> storedOrder(PulsarNode node, Consumer<ProducerBuilder<?>> settings)
      throws Exception {
    String topic = newTopic(node, "batches");
    try (PulsarMessaging messaging = messaging(node)) {
      var publisher = messaging.publisher(topic, Codec.text()).configureProducer(settings).open();
      eventually().until(() -> count(messaging, "publisher.disconnected") == 0);
      for (String text : List.of("a1", "b1", "a2", "b2")) {
        var unused = publisher.publishAsync(text, message -> message.key(text.substring(0, 1)));
      }
      assertThat(publisher.flush(TIMEOUT)).isTrue();
    }
    return stored(node, topic);
  }

  @Test
  void loadConf_keepsTheOrderOfAllKeys(PulsarNode node) throws Exception {
    assertThat(storedOrder(node, producer -> producer.loadConf(BATCHES_OF_FOUR)))
        .containsExactly("a1", "b1", "a2", "b2");
  }

  @Test
  void loadConf_keepsTheBatcherOfTheApplication(PulsarNode node) throws Exception {
    assertThat(
            storedOrder(
                node,
                producer ->
                    producer.batcherBuilder(BatcherBuilder.KEY_BASED).loadConf(BATCHES_OF_FOUR)))
        .containsExactly("a1", "a2", "b1", "b2");
    assertThat(
            storedOrder(
                node,
                producer ->
                    producer
                        .loadConf(BATCHES_OF_FOUR)
                        .loadConf(Map.of("batcherBuilder", BatcherBuilder.KEY_BASED))))
        .containsExactly("a1", "a2", "b1", "b2");
  }

  @Test
  void loadConf_isApplied_exceptReservedSettings(PulsarNode node) throws Exception {
    String topic = topic("loaded");
    Map<String, Object> ofClient = Map.of("description", "shop", "connectionTimeoutMs", "9000");
    Map<String, Object> ofProducer =
        Map.of("producerName", "till", "chunkingEnabled", "true", "accessMode", "Exclusive");
    Map<String, Object> ofConsumer =
        Map.of(
            "consumerName", "clerk", "topicNames", List.of(topic + "-other"), "retryEnable", true);
    try (PulsarMessaging messaging =
        watch(
            BrokerFixture.builder(node.serviceUrl())
                .client(client -> client.loadConf(ofClient))
                .build())) {
      var consumer =
          BrokerFixture.from(messaging, topic)
              .configureConsumer(each -> each.loadConf(ofConsumer))
              .pull();
      messaging
          .publisher(topic)
          .configureProducer(each -> each.loadConf(ofProducer))
          .open()
          .publish(new byte[1]);

      assertThat(consumer.poll(TIMEOUT)).isNotNull();
      assertThat(node.rest().topicStats(topic).json())
          .contains("shop", "\"till\"", "\"clerk\"", "\"Exclusive\"");
      assertThatThrownBy(() -> node.rest().topicStats(topic + "-other"))
          .hasMessageContaining("404");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"numIoThreads", "connectionTimeoutMs", "authentication"})
  void wrongEntry_throwsWithoutItsValue(String key, PulsarNode node) {
    assertThatThrownBy(
            () ->
                BrokerFixture.builder(node.serviceUrl())
                    .client(client -> client.loadConf(Map.of(key, "s3cret")))
                    .build())
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(key)
        .hasMessageNotContaining("s3cret")
        .hasNoCause();
  }
}
