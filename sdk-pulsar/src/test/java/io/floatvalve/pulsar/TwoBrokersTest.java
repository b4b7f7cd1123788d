package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarCluster;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarRest;
import java.net.URI;
import java.time.Instant;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** A cluster of two brokers. The tests that kill one of them run last. */
@NeedsPulsar(ownProcess = true)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class TwoBrokersTest {
  private static final List<String> BUNDLES =
      List.of("0x00000000_0x80000000", "0x80000000_0xffffffff");

  private static PulsarCluster cluster;
  private static PulsarRest rest;
  private static PulsarClient plain;

  @BeforeAll
  static void start() throws Exception {
    cluster = PulsarCluster.start();
    rest = cluster.first().rest();
    plain = PulsarClient.builder().serviceUrl(cluster.first().serviceUrl()).build();
  }

  @AfterAll
  static void stop() throws Exception {
    if (plain != null) {
      plain.shutdown();
    }
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  @Order(1)
  void adminRequests_followTheRedirectToTheOwner() {
    Topic topic = Topic.create("redirected", 0);
    topic.moveTo(cluster.second());
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = watch(builder().token(() -> "any").build())) {
      messaging.declareSubscription(topic.name(), "keeps-the-messages");
      messaging
          .consumer(topic.name(), Codec.text())
          .subscription("s")
          .subscriptionType(SubscriptionType.Exclusive)
          .start(delivery -> handled.add(delivery.value()));
      eventually().untilAsserted(() -> assertThat(messaging.explain()).contains("Pulsar admin at"));
      messaging.publisher(topic.name(), Codec.text()).open().publish("a");
      topic.awaitAcknowledged("s");

      messaging.seek(topic.name(), "s", Instant.now().minusSeconds(3_600));

      eventually().until(() -> handled.size() > 1);
    }
  }

  @Test
  @Order(2)
  void nothingIsLost_whenATopicMoves() throws Exception {
    Topic topic = Topic.create("moved", 0);
    topic.moveTo(cluster.first());
    try (PulsarMessaging messaging = watch(builder().build());
        SteadyTraffic traffic = new SteadyTraffic(messaging, topic.name())) {
      traffic.awaitProgress();
      for (PulsarNode owner : List.of(cluster.second(), cluster.first())) {
        topic.moveTo(owner);
        traffic.awaitProgress();
      }
      traffic.finish(plain);
      topic.awaitAcknowledged("retrying", "ordered");
    }
  }

  @Test
  @Order(3)
  void nothingIsLost_whenABrokerIsKilled() throws Exception {
    Topic whole = Topic.create("whole", 0);
    whole.moveTo(cluster.second());
    Topic spread = Topic.create("spread", 4);
    spread.moveTo(cluster.first(), cluster.second());
    try (PulsarMessaging messaging = watch(builder().build());
        PulsarMessaging partly = watch(builder().build());
        SteadyTraffic ofWhole = new SteadyTraffic(messaging, whole.name());
        SteadyTraffic ofSpread = new SteadyTraffic(partly, spread.name())) {
      ofWhole.awaitProgress();
      ofSpread.awaitProgress();

      cluster.second().kill();

      eventually()
          .untilAsserted(
              () -> {
                assertThat(findings(messaging)).contains("not-connected");
                assertThat(findings(partly))
                    .doesNotContain("not-connected")
                    .filteredOn("partition-unavailable"::equals)
                    .as("of the publisher and both consumers")
                    .hasSize(3);
              });
      ofWhole.awaitProgress();
      ofSpread.awaitProgress();
      ofWhole.finish(plain);
      ofSpread.finish(plain);
      whole.awaitAcknowledged("retrying", "ordered");
      spread.awaitAcknowledged("retrying", "ordered");
      eventually()
          .untilAsserted(
              () ->
                  assertThat(findings(partly))
                      .doesNotContain("partition-unavailable", "not-connected"));
    }
  }

  @Test
  @Order(4)
  void application_starts_whileABrokerOfItsAddressIsDown() throws Exception {
    cluster.second().kill();
    eventually().until(() -> !rest.send("GET", "brokers", "").contains(idOf(cluster.second())));
    String topic = Topic.create("started", 0).name();
    // Each new client begins with a random broker of the address.
    for (int i = 0; i < 4; i++) {
      try (PulsarMessaging messaging = watch(builder().build())) {
        messaging.declare(topic);
        messaging.publisher(topic, Codec.text()).open().publish("a");
        var consumer = messaging.consumer(topic).subscription("s" + i).pull();
        assertThat(consumer.poll(TIMEOUT)).isNotNull();
        messaging.seek(topic, "s" + i, Instant.now());
      }
    }
  }

  private static PulsarMessaging.Builder builder() {
    return BrokerFixture.builder(cluster.serviceUrl()).adminUrl(cluster.first().adminUrl());
  }

  private static String idOf(PulsarNode broker) {
    return URI.create(broker.adminUrl()).getAuthority();
  }

  /** A topic with a namespace of its own, because a broker owns whole bundles of a namespace. */
  private record Topic(String namespace, String name, List<String> partitions) {
    static Topic create(String what, int partitions) {
      String namespace = "public/" + what;
      String name = "persistent://" + namespace + "/numbers";
      rest.send("PUT", "namespaces/" + namespace, "{\"bundles\":{\"numBundles\":2}}");
      if (partitions == 0) {
        rest.createTopic(name);
        return new Topic(namespace, name, List.of(name));
      }
      rest.createPartitionedTopic(name, partitions);
      return new Topic(
          namespace,
          name,
          IntStream.range(0, partitions).mapToObj(i -> name + "-partition-" + i).toList());
    }

    /** Moves the bundles until exactly these brokers own the partitions. */
    void moveTo(PulsarNode... brokers) {
      List<String> ids = List.of(brokers).stream().map(TwoBrokersTest::idOf).toList();
      eventually()
          .atMost(TIMEOUT.multipliedBy(2))
          .ignoreExceptions()
          .untilAsserted(
              () -> {
                for (int i = 0; i < BUNDLES.size(); i++) {
                  rest.send(
                      "PUT",
                      "namespaces/%s/%s/unload?destinationBroker=%s"
                          .formatted(namespace, BUNDLES.get(i), ids.get(i % ids.size())),
                      "");
                }
                assertThat(partitions)
                    .extracting(each -> rest.topicStats(each).text("ownerBroker"))
                    .hasSameElementsAs(ids);
              });
    }

    void awaitAcknowledged(String... subscriptions) {
      for (String subscription : subscriptions) {
        eventually()
            .untilAsserted(
                () ->
                    assertThat(partitions)
                        .extracting(
                            each ->
                                rest.topicStats(each)
                                    .number("subscriptions", subscription, "msgBacklog"))
                        .containsOnly(0L));
      }
    }
  }
}
