package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FaultProxy.Direction.FROM_BROKER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.PulsarClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Services that reach the broker only through Pulsar's own proxy. */
@NeedsPulsar(ownProcess = true)
final class PulsarProxyTest {
  private static PulsarNode node;
  private static PulsarNode proxy;

  @BeforeAll
  static void startProxy(PulsarNode broker) {
    node = broker;
    proxy = broker.startPulsarProxy();
  }

  @AfterAll
  static void stopProxy() {
    proxy.close();
  }

  @Test
  void service_hasAtMostTwelveConnections() throws Exception {
    countConnections(LargeService.create(node, 6, 3));
  }

  @Test
  @Tag("long")
  void serviceWith160Partitions_hasAtMostTwelveConnections() throws Exception {
    countConnections(LargeService.create(node, 20, 8));
  }

  private static void countConnections(LargeService service) throws Exception {
    AtomicInteger plainHandled = new AtomicInteger();
    AtomicInteger handled = new AtomicInteger();
    try (FaultProxy plain = FaultProxy.to(proxy.host(), proxy.port());
        FaultProxy ours = FaultProxy.to(proxy.host(), proxy.port());
        PulsarClient client = PulsarClient.builder().serviceUrl(urlOf(plain)).build();
        PulsarMessaging messaging = BrokerFixture.builder(urlOf(ours)).build()) {
      var producers = service.open(client, plainHandled::incrementAndGet);
      service.open(messaging, handled::incrementAndGet).forEach(each -> each.publish(new byte[1]));
      for (var each : producers) {
        each.send(new byte[1]);
      }
      int messages = 2 * service.consumed().size();
      eventually().until(() -> handled.get() >= messages && plainHandled.get() >= messages);

      // Each client has a second connection for lookups, which it closes when it is idle.
      eventually()
          .atMost(Duration.ofSeconds(10))
          .untilAsserted(() -> assertThat(ours.connections()).isBetween(6, 12));
      assertThat(plain.connections()).isBetween(1, 2);
      System.out.printf(
          "Connections to the proxy: Floatvalve %d, Pulsar's client %d%n",
          ours.connections(), plain.connections());
    }
  }

  @Test
  void patternConsumer_findsNewTopics_andRetriesTheirMessages() throws Exception {
    String namespace = "public/" + BrokerFixture.topic("proxied");
    String orders = "persistent://" + namespace + "/orders-";
    node.rest().createNamespace(namespace);
    send(node, orders + "eu", 0, 1);
    Queue<String> attempts = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      messaging
          .consumer(Pattern.compile(orders + ".*"), Codec.text())
          .subscription("s")
          .configureConsumer(each -> each.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
          .start(
              delivery -> {
                attempts.add(delivery.value() + ":" + delivery.attempt());
                if (delivery.attempt() == 1) {
                  throw new IllegalStateException("caused by the test");
                }
              });

      node.rest().createPartitionedTopic(orders + "us", 2);
      send(node, orders + "us", 1, 2);

      eventually()
          .untilAsserted(
              () -> assertThat(attempts).containsExactlyInAnyOrder("0:1", "0:2", "1:1", "1:2"));
    }
  }

  /** The proxy lets the first lookup of each connection create its topic. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void firstRequests_createNoTopic(boolean partitioned) {
    String namespace = BrokerFixture.namespaceThatCreates(node, partitioned);
    String topic = namespace + "/orders";
    try (PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      messaging.declare(topic);

      var outcome = messaging.publisher(topic).open().publishAsync(new byte[1]).join();

      assertThat(outcome).isInstanceOf(Returned.class);
      assertThatThrownBy(() -> messaging.seek(topic, "s", Instant.now()))
          .isInstanceOf(MessagingException.class);
      assertThatThrownBy(() -> messaging.deadLetters(topic + "-dead").subscription("s").replay())
          .isInstanceOf(MessagingException.class);
      assertThat(BrokerFixture.topicsOf(node, namespace)).doesNotContain("orders");
    }
  }

  @Test
  void newTopicWhoseSubscriptionIsRejected_getsNoMessage() {
    String namespace = BrokerFixture.namespaceThatCreates(node, false);
    String policy = "namespaces/" + namespace + "/autoSubscriptionCreation";
    node.rest().send("POST", policy, "{\"allowAutoSubscriptionCreation\":false}");
    String topic = namespace + "/orders";
    try (PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      assertThatThrownBy(() -> messaging.declareSubscription(topic, "s"))
          .isInstanceOf(MessagingException.class);

      var outcome = messaging.publisher(topic).open().publishAsync(new byte[1]).join();

      assertThat(outcome).isInstanceOf(Returned.class);
    }
  }

  /** With the delay, the timeout's own requests also reach the proxy while the publisher opens. */
  @ParameterizedTest
  @ValueSource(strings = {"PT0S", "PT1.8S"})
  void missingNamespace_failsOpen(Duration delay) throws Exception {
    try (FaultProxy slow = FaultProxy.to(proxy.host(), proxy.port()).delay(FROM_BROKER, delay);
        PulsarMessaging messaging = BrokerFixture.builder(urlOf(slow)).build()) {
      assertThatThrownBy(() -> messaging.publisher("public/typo/orders").open())
          .hasMessageContaining("the namespace public/typo does not exist");
    }
  }

  private static String urlOf(FaultProxy counter) {
    return "pulsar://" + counter.host() + ":" + counter.port();
  }
}
