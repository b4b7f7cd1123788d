package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.awaitFinding;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A topic or a connection that fails stops only what needs it. */
@NeedsPulsar
@Timeout(120)
final class PartialFailureTest {
  private final PulsarNode node;
  private final String orders;
  private final String refunds;
  private final Set<String> handled = ConcurrentHashMap.newKeySet();

  PartialFailureTest(PulsarNode node) {
    this.node = node;
    String namespace = BrokerFixture.namespaceWithoutTopicCreation(node);
    orders = namespace + "/orders";
    refunds = namespace + "/refunds";
  }

  private PulsarConsumerBuilder<String> fromBoth(PulsarMessaging messaging) {
    return messaging.consumer(List.of(refunds, orders), Codec.text()).subscription("s");
  }

  private void awaitHandled(int count) {
    eventually().untilAsserted(() -> assertThat(handled).hasSize(count));
  }

  private static void awaitEndOf(String code, PulsarMessaging messaging) {
    eventually().untilAsserted(() -> assertThat(findings(messaging)).doesNotContain(code));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deletedTopic_failsAlone_andComesBack(boolean partitioned) throws Exception {
    node.rest().createTopic(orders);
    if (partitioned) {
      node.rest().createPartitionedTopic(refunds, 2);
    } else {
      node.rest().createTopic(refunds);
    }
    try (PulsarMessaging messaging = messaging(node)) {
      fromBoth(messaging).start(delivery -> handled.add(delivery.value()));
      send(node, refunds, 0, 1);
      awaitHandled(1);

      node.rest().deleteTopic(refunds);

      awaitFinding(messaging, "partition-unavailable", refunds, "create the topic");
      send(node, orders, 1, 21);
      awaitHandled(21);
      awaitEndOf("not-connected", messaging);
      assertThat(messaging.health().status()).isEqualTo(Health.Status.DEGRADED);

      node.rest().createTopic(refunds);
      node.rest().createSubscriptionFromFirst(refunds, "keeps-the-messages");
      send(node, refunds, 21, 25);

      awaitHandled(25);
      awaitEndOf("partition-unavailable", messaging);
    }
  }

  @Test
  void movedTopic_isExplained_andItsNewMessagesAreNoRedeliveries() throws Exception {
    node.rest().createTopic(orders);
    node.rest().createTopic(refunds);
    try (PulsarMessaging messaging = messaging(node)) {
      fromBoth(messaging).ordered().start(delivery -> handled.add(delivery.value()));
      send(node, orders, 0, 1);
      send(node, refunds, 1, 2);
      eventually().until(() -> handled.size() == 2 && BrokerFixture.backlog(node, refunds) == 0);

      node.rest().unloadTopic(refunds);

      eventually().until(() -> messaging.explain().toString().contains(refunds + " lost"));
      send(node, refunds, 2, 500);
      eventually().until(() -> handled.contains("499"));
      assertThat(messaging.explain().toString()).doesNotContain("many-redeliveries");
    }
  }

  @Test
  void topicThatIsCreatedLater_isReadFromItsBeginning() throws Exception {
    node.rest().createTopic(orders);
    try (PulsarMessaging messaging = messaging(node)) {
      fromBoth(messaging)
          .initialPosition(SubscriptionInitialPosition.Latest)
          .start(delivery -> handled.add(delivery.value()));
      awaitFinding(messaging, "partition-unavailable", refunds, "create the topic");
      send(node, orders, 0, 20);
      awaitHandled(20);

      node.rest().createTopic(refunds);
      node.rest().createSubscriptionFromFirst(refunds, "keeps-the-messages");
      send(node, refunds, 20, 25);

      awaitHandled(25);
      awaitEndOf("partition-unavailable", messaging);
    }
  }

  @Test
  void listWithoutAnyTopic_throws() {
    try (PulsarMessaging messaging = messaging(node)) {
      assertThatThrownBy(() -> fromBoth(messaging).pull())
          .isInstanceOf(MessagingException.class)
          .hasMessageContainingAll(orders, refunds);
    }
  }

  @Test
  void failureTopicsThatAreCreatedLater_areUsed() throws Exception {
    node.rest().createTopic(orders);
    String retries = orders + "-s-RETRY";
    String dead = orders + "-dead";
    try (PulsarMessaging messaging = messaging(node)) {
      var consumer =
          BrokerFixture.from(messaging, orders)
              .retryDelays(Duration.ofMillis(10))
              .deadLetter(dead)
              .pull();
      awaitFinding(messaging, "restricted", retries);
      awaitFinding(messaging, "restricted", dead);
      send(node, orders, 0, 1);
      requireNonNull(consumer.poll(TIMEOUT)).retry();
      Delivery<byte[]> second = requireNonNull(consumer.poll(TIMEOUT));
      assertThat(BrokerFixture.backlog(node, orders)).isOne();

      node.rest().createTopic(retries);
      node.rest().createTopic(dead);

      awaitEndOf("restricted", messaging);
      second.retryAfter(Duration.ofHours(1));
      eventually().until(() -> BrokerFixture.backlog(node, orders) == 0);
      assertThat(BrokerFixture.backlog(node, retries)).isOne();
    }
  }

  /** The first call checks the settings. The second is for the client that declares and copies. */
  @Test
  void brokenClientForRepublishing_stopsNoHealthyTopic() {
    AtomicInteger calls = new AtomicInteger();
    String healthy = topic("healthy");
    String dead = topic("dead");
    try (PulsarMessaging messaging =
        BrokerFixture.builder(node.serviceUrl())
            .client(
                client -> {
                  if (calls.incrementAndGet() == 2) {
                    client.listenerName("unknown");
                  }
                })
            .build()) {
      messaging.declareSubscription(topic("other"), "s");

      messaging
          .consumer(healthy, Codec.text())
          .subscription("s")
          .deadLetter(dead)
          .start(delivery -> handled.add(delivery.value()));
      messaging.publisher(healthy, Codec.text()).open().publish("order");

      awaitHandled(1);
      awaitFinding(messaging, "restricted", dead);
    }
  }
}
