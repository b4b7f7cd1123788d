package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.topic;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.CompressionType;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Publishes and receives messages on a real broker, and compares them. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class MessageMapperTest {
  private static PublisherSettings to(String topic) {
    return PublisherSettings.to(Address.topic(topic))
        .withOpenTimeout(Duration.ofSeconds(30))
        .withTimeout(Duration.ofSeconds(30));
  }

  private static ProducerSettings with(java.util.function.Consumer<ProducerBuilder<?>> settings) {
    return new ProducerSettings(null, settings);
  }

  private static PullConsumer consumer(Engine messaging, String topic) {
    return messaging.pullConsumer(
        ConsumerSettings.from(Address.topic(topic))
            .withGroup("s")
            .withOpenTimeout(Duration.ofSeconds(30))
            .withNative(SubscriptionSettings.defaults()));
  }

  private static Delivery next(PullConsumer consumer) throws Exception {
    return consumer.receive(Duration.ofSeconds(60)).orElseThrow();
  }

  @Test
  void receivedMessage_equalsThePublishedOne(PulsarNode node) throws Exception {
    String topic = topic("mapping");
    Message sent =
        Message.builder(new byte[] {1, 2, 3})
            .key("k-1")
            .header("text", "word")
            .header("count", 42)
            .header("bytes", new byte[] {4, 5})
            .header("list", List.of(1L, "two", Map.of("three", 3.0)))
            .contentType("application/octet-stream")
            .messageId("m-1")
            .correlationId("c-1")
            .replyTo("answers")
            .timestamp(Instant.ofEpochMilli(1_700_000_000_123L))
            .priority(7)
            .build();
    try (Engine messaging = BrokerFixture.messaging(node);
        PullConsumer consumer = consumer(messaging, topic)) {
      PublisherEngine publisher = messaging.publisher(to(topic));
      assertThat(publisher.publish(sent).get(60, TimeUnit.SECONDS).kind())
          .isEqualTo(PublishOutcome.Kind.CONFIRMED);

      Message received = next(consumer).message();

      assertThat(received)
          .usingRecursiveComparison()
          .ignoringFields("mandatory", "persistent")
          .isEqualTo(sent);
    }
  }

  @Test
  void confirm_containsTheMessageId(PulsarNode node) throws Exception {
    String topic = topic("receipt");
    try (Engine messaging = BrokerFixture.messaging(node);
        PullConsumer consumer = consumer(messaging, topic)) {
      PublisherEngine publisher = messaging.publisher(to(topic));

      Confirmed confirmed =
          (Confirmed) publisher.publish(Message.of(new byte[1])).get(60, TimeUnit.SECONDS);

      var received =
          (org.apache.pulsar.client.api.Message<?>)
              next(consumer).unwrap(org.apache.pulsar.client.api.Message.class);
      MessageIdAdv id = (MessageIdAdv) received.getMessageId();
      assertThat(String.valueOf(confirmed.messageId()))
          .contains(id.getLedgerId() + ":" + id.getEntryId());
    }
  }

  @Test
  void refusalReason_namesTheUnsupportedProperty() {
    Message.Builder good = Message.builder(new byte[1]).header("number", 1L);

    assertThat(MessageMapper.refusal(good.build())).isNull();
    assertThat(
            MessageMapper.refusal(
                good.build().toBuilder().expiration(Duration.ofSeconds(1)).build()))
        .contains("time to live");
    assertThat(MessageMapper.refusal(good.build().toBuilder().header("floatvalve-x", "y").build()))
        .contains("floatvalve-x");
    assertThat(
            MessageMapper.refusal(
                good.build().toBuilder().deliverAfter(Duration.ofSeconds(Long.MAX_VALUE)).build()))
        .contains("deliverAfter");
    assertThat(MessageMapper.refusal(good.build().toBuilder().timestamp(Instant.MIN).build()))
        .contains("timestamp");
  }

  @Test
  void messageWithAnUnsupportedProperty_isNotSent(PulsarNode node) throws Exception {
    try (Engine messaging = BrokerFixture.messaging(node)) {
      PublisherEngine publisher = messaging.publisher(to(topic("refused")));

      NotSent refused =
          (NotSent)
              publisher
                  .publish(Message.builder(new byte[1]).expiration(Duration.ofSeconds(1)).build())
                  .get(60, TimeUnit.SECONDS);

      assertThat(refused.reason()).isEqualTo(Reason.INVALID);
    }
  }

  @ParameterizedTest
  @CsvSource({"12_000_000, 0", "1_048_576, 100_000"})
  void largeMessage_isSentInChunks(String bytes, String chunkBytes, PulsarNode node)
      throws Exception {
    String topic = topic("chunks");
    byte[] large = new byte[number(bytes)];
    new java.util.Random(1).nextBytes(large);
    try (Engine messaging = BrokerFixture.messaging(node);
        PullConsumer consumer = consumer(messaging, topic)) {
      PublisherEngine publisher =
          messaging.publisher(
              to(topic)
                  .withNative(
                      with(p -> p.enableChunking(true).chunkMaxMessageSize(number(chunkBytes)))));

      var outcome = publisher.publish(Message.of(large)).get(60, TimeUnit.SECONDS);
      assertThat(outcome.kind()).as("%s", outcome).isEqualTo(PublishOutcome.Kind.CONFIRMED);
      assertThat(next(consumer).message().payload()).isEqualTo(large);
    }
  }

  private static int number(String underscored) {
    return Integer.parseInt(underscored.replace("_", ""));
  }

  @Test
  void compressedMessagesWithOneKey_useOnePartition(PulsarNode node) throws Exception {
    String topic = topic("parts");
    node.rest().createPartitionedTopic(topic, 3);
    try (Engine messaging = BrokerFixture.messaging(node);
        PullConsumer consumer = consumer(messaging, topic)) {
      PublisherEngine publisher =
          messaging.publisher(
              to(topic).withNative(with(p -> p.compressionType(CompressionType.LZ4))));
      for (int i = 0; i < 60; i++) {
        var unused = publisher.publish(Message.builder(new byte[5_000]).key("k" + i % 6).build());
      }
      assertThat(publisher.flush(Duration.ofSeconds(60))).isZero();

      Set<String> keysWithPartitions = new HashSet<>();
      Set<String> partitions = new HashSet<>();
      for (int i = 0; i < 60; i++) {
        Delivery received = next(consumer);
        String from =
            ((org.apache.pulsar.client.api.Message<?>)
                    received.unwrap(org.apache.pulsar.client.api.Message.class))
                .getTopicName();
        assertThat(received.message().payload()).hasSize(5_000);
        keysWithPartitions.add(received.message().key() + " in " + from);
        partitions.add(from);
        received.settle(io.floatvalve.internal.consume.ForTests.Settlement.ack());
      }
      assertThat(keysWithPartitions).as("partitions of six keys").hasSize(6);
      assertThat(partitions).hasSizeGreaterThan(1);
    }
  }

  @Test
  void publisherWithInvalidSettings_isRefused() throws Exception {
    List<BrokerException> failures = new ArrayList<>();
    try (Engine messaging = BrokerFixture.messaging(ClientSettings.at("pulsar://127.0.0.1:1"))) {
      for (PublisherSettings settings :
          List.of(PublisherSettings.to(Address.queue("q")), to("t").withNative("what"))) {
        failures.add(
            catchThrowableOfType(BrokerException.class, () -> messaging.publisher(settings)));
      }
    }

    assertThat(failures)
        .extracting(BrokerException::kind)
        .containsExactly(Kind.INVALID, Kind.INVALID);
    assertThat(failures).allSatisfy(e -> assertThat(e).hasMessageContaining("127.0.0.1:1"));
  }
}
