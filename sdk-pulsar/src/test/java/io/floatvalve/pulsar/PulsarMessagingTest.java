package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.StringValue;
import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the public API with a real broker. */
@NeedsPulsar
@Timeout(300)
final class PulsarMessagingTest {
  /** The value that is published with an Avro or JSON schema. */
  public static final class Order {
    /** Not final, because Pulsar's client sets the field when it decodes a message. */
    public String item = "";

    static Order of(String item) {
      Order order = new Order();
      order.item = item;
      return order;
    }
  }

  /** A schema, and functions that convert a string to a value of the schema and back. */
  private record Typed<T>(
      String name, Schema<T> schema, Function<String, T> write, Function<T, String> read) {
    @Override
    public String toString() {
      return name;
    }
  }

  static List<Typed<?>> schemas() {
    return List.of(
        new Typed<>("Avro", Schema.AVRO(Order.class), Order::of, order -> order.item),
        new Typed<>("JSON", Schema.JSON(Order.class), Order::of, order -> order.item),
        new Typed<>(
            "Protobuf", Schema.PROTOBUF(StringValue.class), StringValue::of, StringValue::getValue),
        new Typed<>(
            "Protobuf native",
            Schema.PROTOBUF_NATIVE(StringValue.class),
            StringValue::of,
            StringValue::getValue));
  }

  private static PulsarMessaging messaging(PulsarNode node) {
    return BrokerFixture.patientBuilder()
        .serviceUrl(node.serviceUrl())
        .closeTimeout(Duration.ofSeconds(1))
        .build();
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "2, 1", "1, 3"})
  void prefetch_limitsUnacknowledgedMessages(int prefetch, int partitions, PulsarNode node)
      throws Exception {
    String topic = topic("prefetch");
    node.rest().createPartitionedTopic(topic, partitions);
    Queue<String> byBusy = new ConcurrentLinkedQueue<>();
    Queue<String> byOther = new ConcurrentLinkedQueue<>();
    CountDownLatch end = new CountDownLatch(1);
    try (PulsarMessaging messaging = messaging(node)) {
      messaging.declareSubscription(topic, "s");
      var publisher =
          messaging
              .publisher(topic, Codec.text())
              .configureProducer(settings -> settings.enableBatching(false))
              .open();
      for (int i = 0; i < 6; i++) {
        publisher.publish("" + i);
      }
      var busy =
          messaging
              .consumer(topic, Codec.text())
              .subscription("s")
              .prefetch(prefetch)
              .start(
                  delivery -> {
                    byBusy.add(delivery.value());
                    end.await();
                  });
      eventually().until(() -> byBusy.size() == prefetch);

      var other =
          messaging
              .consumer(topic, Codec.text())
              .subscription("s")
              .start(delivery -> byOther.add(delivery.value()));

      eventually().until(() -> byOther.size() == 6 - prefetch);
      end.countDown();
      for (int i = 6; i < 100; i++) {
        publisher.publish("" + i);
      }
      eventually().until(() -> byBusy.size() + byOther.size() == 100);
      assertThat(byBusy).hasSizeGreaterThan(prefetch);
      other.close();
      busy.close();
    }
  }

  @Test
  void consumerWithAPrefetchOfOne_continuesAfterAConnectionLoss(PulsarNode node) throws Exception {
    String topic = topic("prefetch");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging publishing = messaging(node);
        PulsarMessaging consuming =
            watch(
                BrokerFixture.patientBuilder()
                    .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
                    .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())))
                    .closeTimeout(Duration.ofSeconds(1))
                    .build())) {
      publishing.declareSubscription(topic, "s");
      var publisher = publishing.publisher(topic, Codec.text()).open();
      var consumer =
          consuming
              .consumer(topic, Codec.text())
              .subscription("s")
              .prefetch(1)
              .start(
                  delivery -> {
                    if (handled.size() == 5) {
                      proxy.cut(FaultProxy.Cut.RESET);
                    }
                    handled.add(delivery.value());
                  });

      for (int i = 0; i < 20; i++) {
        publisher.publish("" + i);
      }

      eventually().until(() -> Set.copyOf(handled).size() == 20);
      consumer.close();
    }
  }

  @Test
  void messages_areHandled_andTheFailedOneIsDeadLettered(PulsarNode node) throws Exception {
    String topic = topic("hello");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = messaging(node)) {
      messaging.declareSubscription(topic, "s");
      var publisher = messaging.publisher(topic, Codec.text()).open();
      publisher.publish("good"); // before the consumer starts
      var unused =
          messaging
              .consumer(topic, Codec.text())
              .subscription("s")
              .maxAttempts(1)
              .deadLetter(topic + "-dead")
              .start(
                  delivery -> {
                    handled.add(delivery.value());
                    if (delivery.value().equals("bad")) {
                      throw new IllegalStateException("handler failed");
                    }
                  });
      publisher.publish("bad");

      try (var dead = messaging.consumer(topic + "-dead", Codec.text()).subscription("s").pull()) {
        var letter = Objects.requireNonNull(dead.poll(TIMEOUT));
        assertThat(letter.value()).isEqualTo("bad");
        assertThat(letter.attempt()).isEqualTo(1);
        letter.ack();
      }
      assertThat(handled).contains("good", "bad");
    }
  }

  /** The topics of this test accept only messages with a schema. */
  @ParameterizedTest
  @MethodSource("schemas")
  void retriesAndDeadLetters_haveTheSchemaOfTheMessage(Typed<?> typed) throws Exception {
    publishAndConsume(PulsarNode.shared(), typed);
  }

  private static <T> void publishAndConsume(PulsarNode node, Typed<T> typed) throws Exception {
    String namespace = "public/" + topic("enforced");
    node.rest().createNamespace(namespace);
    node.rest().send("POST", "namespaces/" + namespace + "/schemaValidationEnforced", "true");
    String topic = namespace + "/orders";
    Schema<T> schema = typed.schema();
    try (PulsarMessaging messaging = messaging(node);
        Producer<T> plain =
            BrokerFixture.pulsarClient(node).newProducer(schema).topic(topic).create();
        Consumer<T> reader = subscribe(node, schema, topic, "plain")) {
      Queue<String> handled = new ConcurrentLinkedQueue<>();
      var unused =
          messaging
              .consumer(topic, schema)
              .subscription("s")
              .retryDelays(Duration.ofMillis(100))
              .maxAttempts(2)
              .deadLetter(topic + "-dead")
              .start(
                  delivery -> {
                    String text = typed.read().apply(delivery.value());
                    handled.add(text + delivery.attempt());
                    if (text.startsWith("bad")) {
                      throw new IllegalStateException("handler failed");
                    }
                  });
      plain.send(typed.write().apply("bad-plain"));
      messaging.publisher(topic, schema).open().publish(typed.write().apply("bad-sdk"));

      assertThat(List.of(text(reader, typed), text(reader, typed)))
          .containsExactly("bad-plain", "bad-sdk");
      // Until the first dead letter, the topic has no schema, and the broker can reject this one.
      eventually().until(() -> count(messaging, "consumer.messages", "dead_lettered") == 2);
      try (Consumer<T> letters = subscribe(node, schema, topic + "-dead", "s")) {
        assertThat(List.of(text(letters, typed), text(letters, typed)))
            .containsExactlyInAnyOrder("bad-plain", "bad-sdk");
      }
      assertThat(handled)
          .containsExactlyInAnyOrder("bad-plain1", "bad-sdk1", "bad-plain2", "bad-sdk2");
    }
  }

  private static <T> Consumer<T> subscribe(
      PulsarNode node, Schema<T> schema, String topic, String subscription) throws Exception {
    return BrokerFixture.pulsarClient(node)
        .newConsumer(schema)
        .topic(topic)
        .subscriptionName(subscription)
        .subscriptionType(SubscriptionType.Shared)
        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .subscribe();
  }

  private static <T> String text(Consumer<T> consumer, Typed<T> typed) throws Exception {
    Message<T> message = consumer.receive((int) TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    assertThat(message).isNotNull();
    consumer.acknowledge(message);
    return typed.read().apply(message.getValue());
  }

  @Test
  void seek_redeliversMessagesToARunningConsumer(PulsarNode node) throws Exception {
    String topic = topic("seek");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = messaging(node)) {
      messaging.declareSubscription(topic, "s");
      Instant start = Instant.now().minusSeconds(60);
      messaging.publisher(topic, Codec.text()).open().publishAll(List.of("1", "2", "3"));
      var unused =
          messaging
              .consumer(topic, Codec.text())
              .subscription("s")
              .start(delivery -> handled.add(delivery.value()));
      eventually().until(() -> handled.size() == 3);
      eventually()
          .until(
              () -> node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog") == 0);

      messaging.seek(topic, "s", start);

      eventually().until(() -> handled.size() == 6);
      assertThat(handled).containsExactlyInAnyOrder("1", "2", "3", "1", "2", "3");
    }
  }

  @Test
  void declarations_waitUntilTheBrokerIsReachable(PulsarNode node) throws Exception {
    String topic = topic("later");
    try (FaultProxy proxy = node.openProxy()) {
      proxy.refuse();
      try (PulsarMessaging messaging =
          watch(
              PulsarMessaging.builder()
                  .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
                  .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())))
                  .closeTimeout(Duration.ofSeconds(1))
                  .build())) {
        messaging.declareSubscription(topic, "early");
        assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN);
        var publisher = messaging.publisher(topic, Codec.text()).open();
        var outcome = publisher.publishAsync("kept");

        proxy.accept();

        assertThat(outcome.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
            .isInstanceOf(PublishOutcome.Confirmed.class);
        try (var consumer = messaging.consumer(topic, Codec.text()).subscription("early").pull()) {
          assertThat(consumer.poll(TIMEOUT)).isNotNull();
        }
        eventually().until(() -> messaging.health().status() != Health.Status.DOWN);
      }
    }
  }

  @Test
  void settingsOfPulsarsClient_areApplied_exceptReservedOnes(PulsarNode node) throws Exception {
    String topic = newTopic(node, "custom");
    try (PulsarMessaging messaging = messaging(node)) {
      var publisher =
          messaging
              .publisher(topic, Codec.text())
              .configureProducer(p -> p.producerName("till").maxPendingMessages(1))
              .open();
      publisher.publish("a");
      assertThat(node.rest().topicStats(topic).json()).contains("\"till\"");

      assertThatThrownBy(
              () -> messaging.publisher(topic).configureProducer(p -> p.createAsync()).open())
          .hasMessageContaining("createAsync");
      assertThatThrownBy(() -> messaging.consumer(topic).start(delivery -> {}))
          .hasMessageContaining("subscription(...)");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void declarationAfterClose_isRefused(boolean reachable) {
    String url = reachable ? PulsarNode.shared().serviceUrl() : "pulsar://127.0.0.1:1";
    PulsarMessaging messaging =
        watch(
            PulsarMessaging.builder().serviceUrl(url).closeTimeout(Duration.ofSeconds(1)).build());
    messaging.declareSubscription(topic("open"), "s");

    messaging.close();

    assertThatThrownBy(() -> messaging.declare(topic("closed")))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("closed");
    assertThatThrownBy(() -> messaging.declareSubscription(topic("late"), "s"))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("closed");
  }

  @Test
  void delayedMessage_waitsAtTheBroker(PulsarNode node) {
    String topic = topic("delayed");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = messaging(node)) {
      messaging
          .consumer(topic, Codec.text())
          .subscription("s")
          .start(delivery -> handled.add(delivery.value()));
      var publisher = messaging.publisher(topic, Codec.text()).open();

      publisher.publish("late", message -> message.deliverAfter(Duration.ofMinutes(5)));
      publisher.publish("soon", message -> message.deliverAfter(Duration.ofSeconds(2)));

      eventually().until(() -> handled.contains("soon"));
      assertThat(handled).containsExactly("soon");
    }
  }

  /**
   * The properties of the message have the maximum size that the broker accepts. So a copy with
   * additional headers is too large.
   */
  @Test
  void largestMessage_isDeadLetteredWithoutExtraHeaders(PulsarNode node) throws Exception {
    String topic = topic("full");
    Queue<Integer> attempts = new ConcurrentLinkedQueue<>();
    String large = "x".repeat((5 << 20) - 100);
    try (PulsarMessaging messaging = messaging(node);
        Producer<byte[]> plain =
            BrokerFixture.pulsarClient(node).newProducer().topic(topic).create()) {
      var unused =
          messaging
              .consumer(topic)
              .subscription("s")
              .retryDelays(Duration.ofMillis(100))
              .maxAttempts(2)
              .deadLetter(topic + "-dead")
              .start(
                  delivery -> {
                    attempts.add(delivery.attempt());
                    throw new IllegalStateException("handler failed");
                  });
      plain.newMessage().value(new byte[1]).property("large", large).send();

      try (Consumer<byte[]> letters = subscribe(node, Schema.BYTES, topic + "-dead", "s")) {
        Message<byte[]> letter = letters.receive((int) TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        assertThat(letter).isNotNull();
        assertThat(letter.getProperties().keySet()).containsExactly("large");
        assertThat(letter.getProperty("large")).hasSameSizeAs(large);
      }
      assertThat(attempts).containsExactly(1, 2);
    }
  }
}
