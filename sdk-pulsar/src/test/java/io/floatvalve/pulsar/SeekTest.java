package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.messagingWithAdmin;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Instant;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Moves subscriptions that are missing or exclusive. */
@NeedsPulsar
@Timeout(120)
final class SeekTest {
  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void mistypedSubscription_isNotCreated(int partitions, PulsarNode node) {
    String topic = topic("seek");
    if (partitions > 0) {
      node.rest().createPartitionedTopic(topic, partitions);
    }
    try (PulsarMessaging messaging = messaging(node)) {
      messaging.declareSubscription(topic, "billing");
      messaging.seek(topic, "billing", Instant.now());

      assertThatThrownBy(() -> messaging.seek(topic, "biling", Instant.now()))
          .isInstanceOf(MessagingException.class)
          .hasMessageContainingAll("biling", "does not exist");

      String first = partitions > 0 ? topic + "-partition-0" : topic;
      eventually()
          .untilAsserted(
              () ->
                  assertThat(node.rest().topicStats(first).names("subscriptions"))
                      .containsExactly("billing"));
    }
  }

  @Test
  void mistypedTopic_isNotCreated(PulsarNode node) {
    String topic = topic("missing");
    try (PulsarMessaging messaging = messaging(node)) {
      assertThatThrownBy(() -> messaging.seek(topic, "s", Instant.now()))
          .isInstanceOf(MessagingException.class);
      assertThatThrownBy(() -> node.rest().topicStats(topic)).hasMessageContaining("404");
    }
  }

  @Test
  void exclusiveSubscription_isMovedWithTheAdminApi(PulsarNode node) throws Exception {
    String topic = topic("exclusive");
    Instant start = Instant.now().minusSeconds(60);
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = messagingWithAdmin(node);
        PulsarMessaging withoutAdmin = messaging(node)) {
      messaging.declareSubscription(topic, "keeps-the-messages");
      var unused =
          messaging
              .consumer(topic, Codec.text())
              .subscription("s")
              .subscriptionType(SubscriptionType.Exclusive)
              .start(delivery -> handled.add(delivery.value()));
      BrokerFixture.send(node, topic, 0, 2);
      eventually().until(() -> handled.size() == 2 && BrokerFixture.backlog(node, topic) == 0);
      assertThatThrownBy(() -> withoutAdmin.seek(topic, "s", start))
          .hasMessageContaining("adminUrl");

      messaging.seek(topic, "s", start);

      eventually()
          .untilAsserted(() -> assertThat(handled).containsExactlyInAnyOrder("0", "1", "0", "1"));
    }
  }
}
