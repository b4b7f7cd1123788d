package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.pulsarClient;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FaultProxy.Direction.FROM_BROKER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.ProducerAccessMode;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** One service declares a subscription, while others use its topic. */
@NeedsPulsar(ownProcess = true)
final class DeclaredSubscriptionTest {
  private final String topic = BrokerFixture.topic("declared-subscription");
  private final PulsarNode node;
  private final PulsarMessaging messaging;

  DeclaredSubscriptionTest(PulsarNode node) {
    this.node = node;
    messaging = BrokerFixture.messaging(node);
  }

  @AfterEach
  void close() {
    messaging.close();
  }

  @Test
  void orderedConsumer_starts_whileADeclarationIsSubscribed() throws Exception {
    var shared = pulsarClient(node).newConsumer().subscriptionType(SubscriptionType.Shared);
    try (var declaration = shared.topic(topic).subscriptionName("s").subscribe()) {
      startBeside(
          declaration::closeAsync, BrokerFixture.from(messaging, topic).orderedBy(Message::key));
    }
  }

  @Test
  void consumerWithASchema_starts_whileADeclarationHasItsProducer() throws Exception {
    try (var declaration = pulsarClient(node).newProducer().topic(topic).create()) {
      startBeside(
          declaration::closeAsync, messaging.consumer(topic, Schema.STRING).subscription("s"));
    }
  }

  /** The settings are read once at the start, and then for each attempt to subscribe. */
  private void startBeside(
      Supplier<CompletableFuture<Void>> endDeclaration, PulsarConsumerBuilder<?> consumer)
      throws Exception {
    CompletableFuture<Void> handled = new CompletableFuture<>();
    AtomicInteger reads = new AtomicInteger();
    consumer
        .configureConsumer(
            settings -> {
              if (reads.incrementAndGet() == 3) {
                var unused = endDeclaration.get();
              }
            })
        .start(delivery -> handled.complete(null));

    messaging.publisher(topic, Schema.STRING).open().publish("order");
    handled.get(1, TimeUnit.MINUTES);
  }

  @Test
  void consumerOfAnotherType_stillThrows_ifTheOtherOneStays() {
    BrokerFixture.from(messaging, topic).start(delivery -> {});

    // If the broker is slow, a consumer starts before its rejection.
    eventually()
        .untilAsserted(
            () ->
                assertThatThrownBy(
                        () -> BrokerFixture.from(messaging, topic).ordered().pull().close())
                    .hasMessageContaining("different type"));
  }

  @Test
  void existingTopic_getsTheSubscriptionOnEachPartition_fromItsEarliestMessage() throws Exception {
    node.rest().createPartitionedTopic(topic, 2);
    node.rest().createSubscription(topic, "other");
    BrokerFixture.send(node, topic, 0, 10);

    messaging.declareSubscription(topic, "s");

    assertThat(node.rest().backlog(topic + "-partition-0", "s")).isEqualTo(5);
    assertThat(node.rest().backlog(topic + "-partition-1", "s")).isEqualTo(5);
  }

  /** A consumer would clash with those of another subscription type. */
  @Test
  void slowBroker_getsNoConsumerOnAnExistingTopic() {
    node.rest().createTopic(topic);
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap).delay(FROM_BROKER, Duration.ofSeconds(1));
        PulsarMessaging distant = BrokerFixture.impatientMessaging(proxy)) {
      distant.declareSubscription(topic, "s");

      // A publisher waits for the declaration.
      distant.publisher(topic).timeout(BrokerFixture.TIMEOUT).open().publish(new byte[1]);
    }

    assertThat(node.rest().backlog(topic, "s")).isOne();
    assertThat(tap.frames(PulsarFrame.Subscribe.class)).isEmpty();
  }

  @Test
  void topicWithAnExclusiveProducer_getsTheSubscription() throws Exception {
    var exclusive = pulsarClient(node).newProducer().accessMode(ProducerAccessMode.Exclusive);
    try (var leader = exclusive.topic(topic).create()) {
      messaging.declareSubscription(topic, "s");
      leader.send(new byte[1]);
    }

    assertThat(node.rest().backlog(topic, "s")).isOne();
  }

  @Test
  void topicWithAFullBacklog_getsTheSubscription() throws Exception {
    String namespace = BrokerFixture.namespaceThatCreates(node, false);
    String orders = "persistent://" + namespace + "/orders";
    node.rest().createTopic(orders);
    node.rest().createSubscription(orders, "slow");
    BrokerFixture.send(node, orders, 0, 10);
    String quota = "{\"limitSize\":1,\"limitTime\":-1,\"policy\":\"producer_request_hold\"}";
    node.rest().send("POST", "namespaces/" + namespace + "/backlogQuota", quota);

    messaging.declareSubscription(orders, "s");

    eventually().untilAsserted(() -> assertThat(node.rest().backlog(orders, "s")).isEqualTo(10));
  }

  @Test
  void emptyName_isRejected() {
    node.rest().createTopic(topic);

    assertThatThrownBy(() -> messaging.declareSubscription(topic, ""))
        .isInstanceOf(MessagingException.class);
  }
}
