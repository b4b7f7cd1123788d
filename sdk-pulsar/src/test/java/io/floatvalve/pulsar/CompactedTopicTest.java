package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A durable subscription with {@code readCompacted} moves past the messages that were removed. */
@NeedsPulsar
final class CompactedTopicTest {
  private final String topic = BrokerFixture.topic("compacted");
  private final PulsarNode node;
  private final PulsarMessaging messaging;
  private final List<Integer> handled = new CopyOnWriteArrayList<>();

  CompactedTopicTest(PulsarNode node) {
    this.node = node;
    this.messaging = BrokerFixture.messaging(node);
    messaging.declareSubscription(topic, "s");
  }

  @AfterEach
  void close() {
    messaging.close();
  }

  /** Only the odd numbers remain. */
  static void publishAndCompact(PulsarNode node, String topic, int from, int to, int batchSize)
      throws Exception {
    try (var producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(topic)
            .enableBatching(batchSize > 1)
            .batchingMaxMessages(batchSize)
            .batchingMaxPublishDelay(1, TimeUnit.MINUTES)
            .create()) {
      for (int i = from; i < to; i++) {
        var unused =
            producer.newMessage().key("k" + i / 2).value(("" + i).getBytes(UTF_8)).sendAsync();
      }
      producer.flush();
    }
    String path = "persistent/public/default/" + topic + "/compaction";
    node.rest().send("PUT", path, "");
    eventually()
        .untilAsserted(() -> assertThat(node.rest().send("GET", path, "")).contains("SUCCESS"));
  }

  private PulsarConsumerBuilder<byte[]> consumer() {
    return BrokerFixture.from(messaging, topic).configureConsumer(c -> c.readCompacted(true));
  }

  private PulsarConsumerBuilder<byte[]> exclusive() {
    return consumer().subscriptionType(SubscriptionType.Exclusive);
  }

  private void awaitBacklog(int entries) {
    eventually()
        .untilAsserted(() -> assertThat(BrokerFixture.backlog(node, topic)).isEqualTo(entries));
  }

  private ProducerBuilder<byte[]> newProducer() throws Exception {
    return BrokerFixture.pulsarClient(node).newProducer().topic(topic).enableBatching(false);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void successor_handlesNothingAgain(int batchSize) throws Exception {
    publishAndCompact(node, topic, 0, 240, batchSize);
    var first = consumer().ordered().start(each -> handled.add(numberOf(each)));
    awaitBacklog(0);

    consumer().ordered().start(each -> handled.add(numberOf(each)));
    first.close();
    BrokerFixture.send(node, topic, 241, 242);

    eventually().until(() -> handled.contains(241));
    assertThat(handled).isEqualTo(IntStream.rangeClosed(0, 120).mapToObj(i -> 2 * i + 1).toList());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void unfinishedMessage_isNotAcknowledgedWithLaterOnes(int batchSize) throws Exception {
    publishAndCompact(node, topic, 0, 20, batchSize);
    try (var first = exclusive().pull()) {
      for (int i = 0; i < 10; i++) {
        var next = requireNonNull(first.poll(TIMEOUT));
        if (numberOf(next) != 9) {
          next.ack();
        }
      }
    }

    assertThat(numberOf(requireNonNull(exclusive().pull().poll(TIMEOUT)))).isEqualTo(9);
  }

  @Test
  void firstChunk_isNotAcknowledgedWithLaterMessages() throws Exception {
    try (var producer = newProducer().create()) {
      ChunkedMessagesTest.sendChunk(producer, "m", 0);
    }
    assertFirstEntryStays();
  }

  @Test
  void undecryptableMessage_isNotAcknowledgedWithLaterOnes() throws Exception {
    try (var producer =
        newProducer()
            .cryptoKeyReader(new ConsumerFaultsTest.Keys())
            .addEncryptionKey("k")
            .create()) {
      producer.send(new byte[1]);
    }
    assertFirstEntryStays();
  }

  private void assertFirstEntryStays() throws Exception {
    BrokerFixture.send(node, topic, 0, 1);
    try (var consumer = exclusive().pull()) {
      requireNonNull(consumer.poll(TIMEOUT)).ack();
    }
    awaitBacklog(1);
  }

  @Test
  void seek_deliversAllAgain_andWarnsOfTheBacklog() throws Exception {
    messaging.declareSubscription(topic, "retains");
    publishAndCompact(node, topic, 0, 20, 1);
    exclusive().ordered().start(each -> handled.add(numberOf(each)));
    awaitBacklog(0);

    try (var log = CapturedLog.start();
        var operator = BrokerFixture.messagingWithAdmin(node)) {
      operator.seek(topic, "s", Instant.EPOCH);

      eventually().untilAsserted(() -> assertThat(handled).hasSize(20));
      assertThat(log.text()).containsOnlyOnce(topic + ": messages that compaction has removed");
    }
  }
}
