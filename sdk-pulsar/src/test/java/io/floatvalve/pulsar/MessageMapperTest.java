package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.from;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.pulsar.internal.message.MessageMapper;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.CompressionType;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.common.schema.SchemaType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Publishes and receives messages on a real broker, and compares them. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class MessageMapperTest {

  private static PullConsumer<byte[]> consumer(PulsarMessaging messaging, String topic) {
    return from(messaging, topic).pull();
  }

  private static Delivery<byte[]> next(PullConsumer<byte[]> consumer) throws Exception {
    return Objects.requireNonNull(consumer.poll(Duration.ofSeconds(60)));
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
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      PullConsumer<byte[]> consumer = consumer(messaging, topic);
      Publisher<byte[]> publisher = messaging.publisher(topic).open();
      assertThat(publisher.publishAsync(sent).get(60, TimeUnit.SECONDS).kind())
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
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      PullConsumer<byte[]> consumer = consumer(messaging, topic);
      Publisher<byte[]> publisher = messaging.publisher(topic).open();

      Confirmed confirmed =
          (Confirmed) publisher.publishAsync(Message.of(new byte[1])).get(60, TimeUnit.SECONDS);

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

    assertThat(MessageMapper.refusal(good.build(), SchemaType.BYTES)).isNull();
    assertThat(
            MessageMapper.refusal(
                good.build().toBuilder().expiration(Duration.ofSeconds(1)).build(),
                SchemaType.BYTES))
        .contains("time to live");
    assertThat(
            MessageMapper.refusal(
                good.build().toBuilder().header("floatvalve-x", "y").build(), SchemaType.BYTES))
        .contains("floatvalve-x");
    assertThat(
            MessageMapper.refusal(
                good.build().toBuilder().deliverAfter(Duration.ofSeconds(Long.MAX_VALUE)).build(),
                SchemaType.BYTES))
        .contains("deliverAfter");
    assertThat(
            MessageMapper.refusal(
                good.build().toBuilder().timestamp(Instant.MIN).build(), SchemaType.BYTES))
        .contains("timestamp");
  }

  @Test
  void messageWithAnUnsupportedProperty_isNotSent(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher = messaging.publisher(newTopic(node, "refused")).open();

      NotSent refused =
          (NotSent)
              publisher
                  .publishAsync(
                      Message.builder(new byte[1]).expiration(Duration.ofSeconds(1)).build())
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
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      PullConsumer<byte[]> consumer = consumer(messaging, topic);
      Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(
                  p -> p.enableChunking(true).chunkMaxMessageSize(number(chunkBytes)))
              .open();

      var outcome = publisher.publishAsync(Message.of(large)).get(60, TimeUnit.SECONDS);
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
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      PullConsumer<byte[]> consumer = consumer(messaging, topic);
      Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(p -> p.compressionType(CompressionType.LZ4))
              .open();
      for (int i = 0; i < 60; i++) {
        var unused =
            publisher.publishAsync(Message.builder(new byte[5_000]).key("k" + i % 6).build());
      }
      assertThat(publisher.flush(Duration.ofSeconds(60))).isTrue();

      Set<String> keysWithPartitions = new HashSet<>();
      Set<String> partitions = new HashSet<>();
      for (int i = 0; i < 60; i++) {
        Delivery<byte[]> received = next(consumer);
        String from =
            ((org.apache.pulsar.client.api.Message<?>)
                    received.unwrap(org.apache.pulsar.client.api.Message.class))
                .getTopicName();
        assertThat(received.message().payload()).hasSize(5_000);
        keysWithPartitions.add(received.message().key() + " in " + from);
        partitions.add(from);
        received.ack();
      }
      assertThat(keysWithPartitions).as("partitions of six keys").hasSize(6);
      assertThat(partitions).hasSizeGreaterThan(1);
    }
  }
}
