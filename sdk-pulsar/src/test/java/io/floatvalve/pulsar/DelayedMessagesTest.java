package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static io.floatvalve.testkit.Readings.metric;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code deliverAfter} means the same under every ordering, although the broker may ignore it. */
@NeedsPulsar
final class DelayedMessagesTest {
  private static final Duration LONG = Duration.ofHours(1);
  private static final Duration SHORT = Duration.ofSeconds(3);

  private final String topic = topic("delayed");
  private final Queue<String> handled = new ConcurrentLinkedQueue<>();
  private final PulsarNode node;

  DelayedMessagesTest(PulsarNode node) {
    this.node = node;
  }

  private PulsarConsumerBuilder<String> consumer(PulsarMessaging messaging) {
    return messaging.consumer(topic, Codec.text()).subscription("s");
  }

  private Publisher<String> publisher(PulsarMessaging messaging) {
    messaging.declareSubscription(topic, "s");
    return messaging.publisher(topic, Codec.text()).open();
  }

  private static void publish(Publisher<String> publisher, String text, Duration delay) {
    var unused = publisher.publishAsync(text, message -> message.key("k").deliverAfter(delay));
  }

  private void record(Delivery<String> delivery) {
    handled.add(delivery.value());
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  void message_waits_andLetsOthersPass(Ordering ordering) {
    AtomicLong handledMillis = new AtomicLong();
    try (var messaging = messaging(node)) {
      var publisher = publisher(messaging);
      var consumer = consumer(messaging);
      switch (ordering) {
        case TOTAL -> consumer.ordered();
        case BY_KEY -> consumer.orderedBy(Message::key);
        case NONE -> {}
      }
      consumer.start(
          delivery -> {
            handledMillis.set(System.currentTimeMillis());
            record(delivery);
          });
      long publishedMillis = System.currentTimeMillis();

      publish(publisher, "late", LONG);
      publish(publisher, "soon", SHORT);
      publish(publisher, "now", Duration.ZERO);

      eventually().until(() -> handled.size() == 2 && backlog(node, topic) == 1);
      assertThat(handled).containsExactlyInAnyOrder("now", "soon");
      assertThat(handledMillis.get() - publishedMillis).isGreaterThanOrEqualTo(SHORT.toMillis());
    }
  }

  /** The broker delivers at once what is due within its next second. */
  @ParameterizedTest
  @CsvSource({"Shared, false", "Shared, true", "Key_Shared, false", "Key_Shared, true"})
  void shortDelay_neverEndsEarly(SubscriptionType type, boolean partitioned) {
    if (partitioned) {
      node.rest().createPartitionedTopic(topic, 2);
    }
    Duration delay = Duration.ofMillis(900);
    Queue<Long> waited = new ConcurrentLinkedQueue<>();
    try (var messaging = messaging(node)) {
      var publisher = publisher(messaging);
      consumer(messaging)
          .subscriptionType(type)
          .start(each -> waited.add(System.currentTimeMillis() - Long.parseLong(each.value())));

      for (int i = 0; i < 20; i++) {
        String key = "key-" + i;
        publisher.publish(
            Long.toString(System.currentTimeMillis()), each -> each.key(key).deliverAfter(delay));
      }

      eventually().until(() -> waited.size() == 20);
      assertThat(waited).allMatch(millis -> millis >= delay.toMillis());
    }
  }

  /** For the consumer, a broker that delays nothing is like one whose clock is far ahead. */
  @Test
  void fullSharedConsumer_namesTheClocks() {
    String namespace = "public/" + topic("undelayed");
    node.rest().createNamespace(namespace);
    node.rest()
        .send(
            "POST",
            "namespaces/" + namespace + "/delayedDelivery",
            "{\"active\":false,\"tickTime\":1000}");
    String orders = namespace + "/orders";
    try (var messaging = messaging(node)) {
      var consumer = messaging.consumer(orders, Codec.text()).subscription("s");
      consumer.memoryLimit(1 << 20).start(this::record);
      var publisher = messaging.publisher(orders, Codec.text()).open();

      IntStream.range(0, 300).forEach(i -> publish(publisher, "x".repeat(10_000), LONG));

      BrokerFixture.awaitFinding(messaging, "delayed-messages-waiting", "check the clocks");
      assertThat(messaging.explain()).doesNotContain("Failover");
      assertThat(handled).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"single", "batch", "fixed prefetch", "pull"})
  void equalDelays_keepTheirOrder(String how) throws Exception {
    List<String> texts = IntStream.range(0, 2_000).mapToObj(Integer::toString).toList();
    try (var messaging = messaging(node)) {
      var publisher = publisher(messaging);
      publish(publisher, "late", LONG);
      texts.forEach(each -> publish(publisher, each, SHORT));
      var consumer = consumer(messaging).ordered();

      switch (how) {
        case "single" -> consumer.start(this::record);
        case "batch" ->
            consumer.startBatch(50, Duration.ofMillis(10), batch -> batch.forEach(this::record));
        case "fixed prefetch" -> consumer.prefetch(1).start(this::record);
        default -> {
          var pulled = consumer.pull();
          while (handled.size() < texts.size()) {
            Delivery<String> next = pulled.poll(BrokerFixture.TIMEOUT);
            record(next);
            next.ack();
          }
        }
      }

      eventually().until(() -> backlog(node, topic) == 1 && handled.size() >= texts.size());
      assertThat(handled).containsExactlyElementsOf(texts);
    }
  }

  /** The broker must read them before their last second, or it swaps them for each client. */
  @Test
  void equalDelays_keepTheOrderOfTheirKey() {
    List<String> texts = IntStream.range(0, 2_000).mapToObj(Integer::toString).toList();
    try (var messaging = messaging(node)) {
      var publisher = publisher(messaging);
      consumer(messaging).orderedBy(Message::key).start(this::record);
      publish(publisher, "late", LONG);

      for (int from = 0; from < texts.size(); from += 100) {
        texts.subList(from, from + 100).forEach(each -> publish(publisher, each, SHORT));
        awaitReadByTheBroker(publisher, from + 100);
      }

      eventually().until(() -> backlog(node, topic) == 1 && handled.size() >= texts.size());
      assertThat(handled).containsExactlyElementsOf(texts);
    }
  }

  private void awaitReadByTheBroker(Publisher<String> publisher, int messages) {
    assertThat(publisher.flush(BrokerFixture.TIMEOUT)).isTrue();
    eventually()
        .until(
            () ->
                node.rest().topicStats(topic).number("subscriptions", "s", "msgDelayed")
                        + handled.size()
                    > messages);
  }

  @Test
  void waitingMessages_areNoFinding_andSurviveARestart() {
    try (var messaging = BrokerFixture.messagingWithAdmin(node)) {
      var publisher = publisher(messaging);
      var first = consumer(messaging).ordered().start(this::record);
      publish(publisher, "late", LONG);
      double one = eventually().until(() -> heldBytes(messaging), bytes -> bytes > 0);
      IntStream.range(1, 200).forEach(i -> publish(publisher, "late", LONG));
      eventually().until(() -> heldBytes(messaging) == 200 * one);

      eventually()
          .during(Duration.ofSeconds(12))
          .untilAsserted(() -> assertThat(findings(messaging)).isEmpty());
      assertThat(metric(messaging, "consumer.oldest.unacknowledged.seconds")).isZero();
      first.close();

      assertThat(handled).isEmpty();
      assertThat(backlog(node, topic)).isEqualTo(200);
    }
  }

  @Test
  void fullConsumer_saysWhy() {
    try (var messaging = messaging(node)) {
      var publisher = publisher(messaging);
      consumer(messaging).ordered().memoryLimit(1 << 20).start(this::record);

      IntStream.range(0, 300).forEach(i -> publish(publisher, "x".repeat(10_000), LONG));

      BrokerFixture.awaitFinding(messaging, "delayed-messages-waiting", "deliverAfter");
      eventually()
          .during(Duration.ofSeconds(6))
          .untilAsserted(
              () -> assertThat(findings(messaging)).containsExactly("delayed-messages-waiting"));
    }
  }

  @Test
  void fullConsumer_dropsTheMessagesOfAPartitionThatItLoses() {
    node.rest().createPartitionedTopic(topic, 2);
    try (var first = messaging(node);
        var second = messaging(node)) {
      var publisher = publisher(first);
      consumer(first).ordered().memoryLimit(1 << 20).start(this::record);
      // These two keys have different partitions. Together, their messages exceed the limit.
      for (int i = 0; i < 140; i++) {
        String key = Integer.toString(i % 2);
        publisher.publish("x".repeat(10_000), message -> message.key(key).deliverAfter(LONG));
      }
      BrokerFixture.awaitFinding(first, "delayed-messages-waiting", "deliverAfter");
      List.of("0", "1").forEach(key -> publisher.publish(key, message -> message.key(key)));

      consumer(second).ordered().memoryLimit(1 << 20).start(this::record);

      eventually().untilAsserted(() -> assertThat(handled).contains("0", "1"));
    }
  }

  @Test
  void reconnect_keepsNoSecondCopy() throws Exception {
    try (FaultProxy proxy = node.openProxy();
        var messaging = messaging(proxy);
        var other = messaging(node)) {
      var publisher = publisher(other);
      consumer(messaging).ordered().start(this::record);
      publish(publisher, "late", LONG);
      double one = eventually().until(() -> heldBytes(messaging), bytes -> bytes > 0);
      eventually().during(Duration.ofSeconds(2)).until(() -> heldBytes(messaging) == one);

      proxy.cut(FaultProxy.Cut.RESET);
      publish(publisher, "now", Duration.ZERO);

      eventually().until(() -> handled.contains("now"));
      eventually().until(() -> heldBytes(messaging) == one);
    }
  }

  private static double heldBytes(PulsarMessaging messaging) {
    return metric(messaging, "consumer.unacknowledged.bytes");
  }
}
