package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.metric;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.Producer;
import org.junit.jupiter.api.Test;

/** What the health and the metrics show of Pulsar's admin API. */
@NeedsPulsar(ownProcess = true)
final class BrokerSideTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static void publish(PulsarNode node, String topic, int count) throws Exception {
    try (Producer<byte[]> producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(topic)
            .enableBatching(false)
            .create()) {
      for (int i = 0; i < count; i++) {
        producer.send(new byte[] {(byte) i});
      }
    }
  }

  @Test
  void backlogAndDeadLetters_areMetrics(PulsarNode node) throws Exception {
    String topic = BrokerFixture.topic("backlog");
    String dead = topic + ".dead";
    node.rest().createPartitionedTopic(topic, 2);
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      var consumer =
          messaging
              .consumer(topic)
              .subscription("billing")
              .deadLetter(dead)
              .start(delivery -> delivery.deadLetter("bad"));
      publish(node, topic, 3);
      eventually().until(() -> metric(messaging, "consumer.messages") == 3);
      assertThat(consumer.pause(TIMEOUT)).isTrue();
      publish(node, topic, 40);

      eventually().until(() -> metric(messaging, "consumer.backlog", topic) == 40);
      eventually().until(() -> metric(messaging, "consumer.dead.letters", dead) == 3);

      messaging.deadLetters(dead).subscription("billing").replay();
      eventually().until(() -> metric(messaging, "consumer.dead.letters") == 0);
      // They are in the retry topic now, which is no part of the backlog.
      assertThat(metric(messaging, "consumer.backlog")).isEqualTo(40);
    }
  }

  @Test
  void brokersLimit_isReported_forTheFirstPartitionOfTheSecondTopic(PulsarNode node)
      throws Exception {
    String topic = BrokerFixture.topic("blocked");
    node.rest().createPartitionedTopic(topic, 3);
    node.rest().topicLimits(topic).setMaxUnackedMessagesPerConsumer(5);
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      messaging
          .consumer(List.of(topic + "-idle", topic), Codec.bytes())
          .subscription("billing")
          .startNonBlocking(delivery -> new CompletableFuture<>());
      publish(node, topic + "-partition-0", 100);

      BrokerFixture.awaitFinding(messaging, "unacknowledged-limit", "of at most 5");
    }
  }

  @Test
  void probeEveryTwentySeconds_seesTheBrokersLimit(PulsarNode node) throws Exception {
    String topic = BrokerFixture.topic("probed");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setMaxUnackedMessagesPerConsumer(5);
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      messaging
          .consumer(topic)
          .subscription("billing")
          .startNonBlocking(delivery -> new CompletableFuture<>());
      assertThat(Readings.findings(messaging)).isEmpty();
      publish(node, topic, 100);

      Duration pause = Duration.ofSeconds(20); // longer than an answer of the broker is kept
      eventually()
          .pollDelay(pause)
          .pollInterval(pause)
          .until(() -> Readings.findings(messaging).contains("unacknowledged-limit"));
    }
  }
}
