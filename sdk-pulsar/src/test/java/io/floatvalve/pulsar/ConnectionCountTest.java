package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.PublishOutcome;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Counts the connections that reach the broker. */
@NeedsPulsar(ownProcess = true)
final class ConnectionCountTest {
  @Test
  void largeService_hasSixConnections_untilItCloses(PulsarNode node) {
    LargeService service = LargeService.create(node, 6, 3);
    AtomicInteger handled = new AtomicInteger();
    try (FaultProxy broker = node.openProxy()) {
      try (PulsarMessaging messaging = BrokerFixture.messaging(broker)) {
        service
            .open(messaging, handled::incrementAndGet)
            .forEach(each -> each.publish(new byte[1]));
        eventually().until(() -> handled.get() >= service.consumed().size());

        awaitConnections(broker, 6);
      }
      awaitConnections(broker, 0);
    }
  }

  @Test
  void publishersOfOneTopic_shareOneConnection(PulsarNode node) {
    String topic = topic("single");
    node.rest().createPartitionedTopic(topic, 4);
    try (FaultProxy broker = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(broker)) {
      messaging.publisher(topic).open().publish(new byte[1]);
      messaging.publisher("persistent://public/default/" + topic).open().publish(new byte[1]);

      awaitConnections(broker, 1);
    }
  }

  @Test
  void closedAndRejectedPublishers_leaveTheirConnectionToTheNextTopic(PulsarNode node) {
    try (PulsarMessaging messaging = BrokerFixture.builder(node.serviceUrl()).build()) {
      String kept = newTopic(node, "kept");
      messaging.publisher(kept).open().publish(new byte[1]);
      var addresses = new HashSet<String>();

      for (int i = 0; i < 4; i++) {
        String topic = newTopic(node, "brief");
        try (var publisher = messaging.publisher(topic).open()) {
          publisher.publish(new byte[1]);
          addresses.add(addressOfProducer(node, topic));
        }
        var invalid =
            messaging
                .publisher(topic("invalid"))
                .configureProducer(each -> each.loadConf(Map.of("typo", 1)));
        assertThatThrownBy(invalid::open).hasMessageContaining("typo");
      }

      assertThat(addresses).hasSize(1).doesNotContain(addressOfProducer(node, kept));
    }
  }

  @Test
  void connectionsPerBroker_ofTheApplication_applies(PulsarNode node) {
    String topic = topic("spread");
    node.rest().createPartitionedTopic(topic, 4);
    try (FaultProxy broker = node.openProxy();
        PulsarMessaging messaging =
            BrokerFixture.builder(broker).client(each -> each.connectionsPerBroker(100)).build()) {
      messaging.publisher(topic).open().publish(new byte[1]);

      assertThat(broker.connections()).isGreaterThan(2);
    }
  }

  @Test
  void withoutAPool_theLookupOfAMissingTopic_closesItsConnection(PulsarNode node) {
    try (FaultProxy broker = node.openProxy();
        PulsarMessaging messaging =
            BrokerFixture.builder(broker).client(each -> each.connectionsPerBroker(0)).build()) {
      var outcome = messaging.publisher(topic("missing")).open().publishAsync(new byte[1]).join();

      assertThat(outcome).isInstanceOf(PublishOutcome.Returned.class);
      awaitConnections(broker, 0);
    }
  }

  private static String addressOfProducer(PulsarNode node, String topic) {
    return node.rest().topicStats(topic).text("publishers", "0", "address");
  }

  /**
   * Waits until the short connections that check the broker's address have ended. Pulsar's client
   * closes an unused connection only after a minute, which is longer than this wait.
   */
  static void awaitConnections(FaultProxy counter, int expected) {
    eventually()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> assertThat(counter.connections()).isEqualTo(expected));
  }
}
