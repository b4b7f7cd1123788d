package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.pulsarClient;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.pulsar.PublisherIncidentsTest.stored;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.pulsar.client.api.ProducerAccessMode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A publisher with exclusive access never writes again after another producer has taken over. */
@NeedsPulsar
@Timeout(120)
final class FencingTest {
  private static Publisher<String> leader(
      PulsarMessaging messaging, String topic, ProducerAccessMode mode) {
    return messaging
        .publisher(topic, Codec.text())
        .resendUnconfirmed(true)
        .configureProducer(producer -> producer.accessMode(mode))
        .open();
  }

  private static void takeOverAndLeave(PulsarNode node, String topic) throws Exception {
    try (var next =
        pulsarClient(node)
            .newProducer()
            .topic(topic)
            .accessMode(ProducerAccessMode.ExclusiveWithFencing)
            .create()) {
      next.send("new".getBytes(UTF_8));
    }
  }

  /** A reader of several partitions finds no message while one moves between its queues. */
  private static List<String> storedInPartitions(PulsarNode node, String topic) throws Exception {
    List<String> all = new ArrayList<>();
    for (String partition : pulsarClient(node).getPartitionsForTopic(topic, false).get()) {
      all.addAll(stored(node, partition));
    }
    return all;
  }

  private static void assertFenced(PulsarMessaging messaging, Publisher<String> old) {
    assertThat(old.publishAsync("stale").join().kind()).isNotEqualTo(Kind.CONFIRMED);
    assertThat(old.publishAsync("stale").join())
        .isInstanceOfSatisfying(
            NotSent.class,
            outcome -> {
              assertThat(outcome.reason()).isEqualTo(Reason.CLOSED);
              assertThat(outcome.detail()).contains("fenced");
            });
    eventually()
        .untilAsserted(() -> assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN));
    assertThat(messaging.explain()).contains("fenced").doesNotContain("keeps trying");
  }

  @ParameterizedTest
  @CsvSource({"Exclusive,0", "ExclusiveWithFencing,0", "ExclusiveWithFencing,2"})
  void fencedPublisher_storesNothingMore(ProducerAccessMode mode, int partitions, PulsarNode node)
      throws Exception {
    String topic = topic("fenced");
    if (partitions > 0) {
      node.rest().createPartitionedTopic(topic, partitions);
    }
    try (PulsarMessaging messaging = messaging(node)) {
      messaging.declareSubscription(topic, "s");
      Publisher<String> old = leader(messaging, topic, mode);
      old.publish("old");

      takeOverAndLeave(node, topic);

      assertFenced(messaging, old);
      assertThat(storedInPartitions(node, topic)).containsExactlyInAnyOrder("old", "new");
    }
  }

  @Test
  void afterAnOutage_onlyTheReplacedLeaderIsFenced(PulsarNode node) throws Exception {
    String lost = newTopic(node, "lost");
    String kept = newTopic(node, "kept");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = messaging(proxy)) {
      Publisher<String> replaced = leader(messaging, lost, ProducerAccessMode.ExclusiveWithFencing);
      Publisher<String> unrivalled =
          leader(messaging, kept, ProducerAccessMode.ExclusiveWithFencing);
      replaced.publish("old");
      unrivalled.publish("before");
      proxy.refuse();
      proxy.cut(FaultProxy.Cut.RESET);
      takeOverAndLeave(node, lost);
      // An idle producer with shared access is replaced after 5 seconds.
      eventually()
          .during(Duration.ofSeconds(6))
          .until(() -> findings(messaging).contains("not-connected"));

      proxy.accept();

      unrivalled.publish("after");
      assertFenced(messaging, replaced);
      assertThat(stored(node, lost)).containsExactly("old", "new");
      assertThat(stored(node, kept)).containsExactly("before", "after");
    }
  }
}
