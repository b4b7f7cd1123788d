package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.pulsarClient;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.pulsar.PublisherIncidentsTest.stored;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Publishes to two partitions, while the first one is over its backlog quota. */
@NeedsPulsar
@Timeout(120)
final class UnavailablePartitionTest {
  private static final String KEY_OF_FULL = "0";
  private static final String KEY_OF_HEALTHY = "1";

  private final String namespace = "public/" + topic("quota");
  private final String topic = "persistent://" + namespace + "/orders";
  private final String quota = "namespaces/" + namespace + "/backlogQuota";

  private PulsarPublisherBuilder<String> publisher(PulsarNode node, PulsarMessaging messaging) {
    node.rest().createNamespace(namespace);
    node.rest().createPartitionedTopic(topic, 2);
    messaging.declareSubscription(topic, "s");
    return messaging.publisher(topic, Codec.text()).maxInFlight(4);
  }

  private void exceedQuota(PulsarNode node, String policy) throws Exception {
    String full = topic + "-partition-0";
    try (var producer = pulsarClient(node).newProducer().topic(full).create()) {
      producer.send(new byte[200_000]);
    }
    node.rest().send("POST", quota, "{\"limitSize\":100000,\"policy\":\"" + policy + "\"}");
    eventually().until(() -> node.rest().topicStats(full).size("publishers") == 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"producer_request_hold", "producer_exception"})
  void otherPartition_continues(String policy, PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = messaging(node)) {
      Publisher<String> publisher = publisher(node, messaging).open();
      exceedQuota(node, policy);
      List<String> texts = IntStream.range(0, 40).mapToObj(Integer::toString).toList();
      List<CompletableFuture<PublishOutcome>> waiting = new ArrayList<>();

      for (String text : texts) {
        waiting.add(publisher.publishAsync(text, message -> message.key(KEY_OF_FULL)));
        publisher.publish(text, message -> message.key(KEY_OF_HEALTHY));
      }

      assertThat(stored(node, topic + "-partition-1")).isEqualTo(texts);
      eventually()
          .untilAsserted(() -> assertThat(findings(messaging)).contains("partition-unavailable"));
      // The publisher learns the name from a message, so the finding can appear without it.
      eventually()
          .untilAsserted(() -> assertThat(messaging.explain()).contains("orders-partition-0"));
      assertThat(messaging.health().status()).isEqualTo(Health.Status.DEGRADED);
      boolean held = policy.equals("producer_request_hold");
      if (held) {
        assertThat(publisher.flush(Duration.ofMillis(50))).isFalse();
      } else {
        assertThat(waiting).noneMatch(each -> each.join().kind() == Kind.CONFIRMED);
      }

      node.rest().send("DELETE", quota, "");

      eventually().until(() -> !findings(messaging).contains("partition-unavailable"));
      assertThat(waiting).allMatch(each -> (each.join().kind() == Kind.CONFIRMED) == held);
      assertThat(stored(node, topic + "-partition-0").stream().skip(1).toList())
          .isEqualTo(held ? texts : List.of());
    }
  }

  @Test
  void failFast_isNotStartedByOnePartition(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = messaging(node)) {
      Publisher<String> publisher =
          publisher(node, messaging).timeout(Duration.ofSeconds(3)).failFast(true).open();
      exceedQuota(node, "producer_request_hold");
      eventually().until(() -> findings(messaging).contains("partition-unavailable"));

      var held = publisher.publishAsync("held", message -> message.key(KEY_OF_FULL));
      assertThat(held.join().kind()).isEqualTo(Kind.UNKNOWN);
      var unused = publisher.publishAsync("held too", message -> message.key(KEY_OF_FULL));
      var other = publisher.publishAsync("other", message -> message.key(KEY_OF_HEALTHY));

      assertThat(other.join().kind()).isNotEqualTo(Kind.NOT_SENT);
    }
  }

  @Test
  void waitingMessages_leaveMemoryForTheOtherPartition(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = messaging(node)) {
      Publisher<String> publisher =
          publisher(node, messaging).memoryLimit(1 << 20).timeout(Duration.ofSeconds(8)).open();
      publisher.publish("before", message -> message.key(KEY_OF_HEALTHY));
      exceedQuota(node, "producer_request_hold");
      List<CompletableFuture<PublishOutcome>> waiting = new ArrayList<>();

      for (int i = 0; i < 20; i++) {
        waiting.add(
            publisher.publishAsync("x".repeat(1 << 16), message -> message.key(KEY_OF_FULL)));
      }
      publisher.publish("after", message -> message.key(KEY_OF_HEALTHY));

      assertThat(waiting.subList(0, 8)).allMatch(each -> each.join().kind() == Kind.UNKNOWN);
      assertThat(waiting.subList(8, 20)).allMatch(each -> each.join().kind() == Kind.NOT_SENT);
      assertThat(stored(node, topic + "-partition-1")).containsExactly("before", "after");
    }
  }
}
