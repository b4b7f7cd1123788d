package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static io.floatvalve.testkit.Readings.metric;
import static java.nio.charset.StandardCharsets.UTF_8;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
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
  void message_isNeverEarly_andLetsOthersPass(Ordering ordering) {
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
      assertThat(handledMillis.get() - publishedMillis).isGreaterThan(SHORT.toMillis() - 100);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"single", "batch", "fixed prefetch", "pull"})
  void equalTimes_keepTheirOrder(String how) throws Exception {
    List<String> texts = IntStream.range(0, 2_000).mapToObj(Integer::toString).toList();
    try (var messaging = messaging(node);
        var plain =
            BrokerFixture.pulsarClient(node)
                .newProducer()
                .topic(topic)
                .enableBatching(false)
                .create()) {
      publisher(messaging).publish("late", message -> message.deliverAfter(LONG));
      String due = Long.toString(System.currentTimeMillis() + SHORT.toMillis());
      for (String each : texts) {
        var unused =
            plain
                .newMessage()
                .property("floatvalve-deliver-at", due)
                .value(each.getBytes(UTF_8))
                .sendAsync();
      }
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

  @Test
  void waitingMessages_areNoFinding_andSurviveARestart() {
    try (var messaging = BrokerFixture.messagingWithAdmin(node)) {
      var publisher = publisher(messaging);
      var first = consumer(messaging).ordered().start(this::record);
      IntStream.range(0, 200).forEach(i -> publish(publisher, "late", LONG));
      eventually().until(() -> heldBytes(messaging) == 200 * "late".length());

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
  void reconnect_keepsNoSecondCopy() throws Exception {
    try (FaultProxy proxy = node.openProxy();
        var messaging = messaging(proxy);
        var other = messaging(node)) {
      var publisher = publisher(other);
      consumer(messaging).ordered().start(this::record);
      publish(publisher, "late", LONG);
      eventually()
          .during(Duration.ofSeconds(2))
          .until(() -> heldBytes(messaging) == "late".length());

      proxy.cut(FaultProxy.Cut.RESET);
      publish(publisher, "now", Duration.ZERO);

      eventually().until(() -> handled.contains("now"));
      eventually().until(() -> heldBytes(messaging) == "late".length());
    }
  }

  private static double heldBytes(PulsarMessaging messaging) {
    return metric(messaging, "consumer.unacknowledged.bytes");
  }
}
