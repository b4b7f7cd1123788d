package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Latency;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.PullConsumer;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.NullArguments;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the public API with a real broker. */
@NeedsRabbit
class RabbitMessagingTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private final RabbitNode node = RabbitNode.shared();
  private final PlainClient broker = new PlainClient(node);

  @Test
  void declaredQueue_deliversPublishedMessages() {
    String queue = ConsumerFixture.newName("api");
    List<String> handled = new CopyOnWriteArrayList<>();
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      Publisher<String> publisher = messaging.publisher(queue, Codec.text()).open();
      messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
      publisher.publish("one");
      publisher.publish("two");
      eventually().until(() -> handled.size() == 2);
      assertThat(messaging.health().status()).isEqualTo(Health.Status.UP);
    }
    assertThat(handled).containsExactlyInAnyOrder("one", "two");
  }

  @Test
  void declareByName_leavesAnExistingQueueUnchanged() throws Exception {
    String queue = ConsumerFixture.newName("existing");
    broker.withChannel(
        c -> c.queueDeclare(queue, true, false, false, Map.of("x-queue-type", "classic")));
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      messaging.declare(RabbitQueue.classic(queue));
    }
  }

  @Test
  void declareByName_createsAQuorumQueue() throws Exception {
    String queue = ConsumerFixture.newName("created");
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      RabbitQueue expected = RabbitQueue.quorum(queue);
      boolean isVersion4 = node.version().startsWith("4");
      messaging.declare(isVersion4 ? expected.argument("x-delivery-limit", -1) : expected);
    }
  }

  @Test
  void declareWithOtherArguments_isRefusedWithTheReason() {
    String queue = ConsumerFixture.newName("declared");
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(RabbitQueue.quorum(queue).argument("x-delivery-limit", 7));

      assertThatThrownBy(
              () -> messaging.declare(RabbitQueue.quorum(queue).argument("x-delivery-limit", 8)))
          .isInstanceOf(MessagingException.class)
          .hasMessageContainingAll("x-delivery-limit", "8", "7", queue);
    }
  }

  @Test
  void unknownExchangeType_isRefused_andOtherDeclarationsWork() {
    String queue = ConsumerFixture.newName("after");
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      assertThatThrownBy(() -> messaging.declareExchange(queue, "no-such-type"))
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining("no-such-type");
      messaging.declare(queue);
      messaging.publisher(queue, Codec.text()).open().publish("stored");
    }
  }

  @Test
  void declaration_afterClose_isRefused() {
    RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()));
    messaging.close(java.time.temporal.ChronoUnit.FOREVER.getDuration());
    assertThatThrownBy(() -> messaging.declare("late")).isInstanceOf(MessagingException.class);
  }

  static List<RabbitQueue> queues() {
    String name = ConsumerFixture.newName("typed");
    return List.of(
        RabbitQueue.quorum(name + 1).argument("x-max-length", 100_000),
        RabbitQueue.quorum(name + 2).argument("x-expires", 600_000),
        RabbitQueue.classic(name + 3),
        RabbitQueue.classic(name + 4)
            .argument("x-max-length", 100_000)
            .argument("x-overflow", "reject-publish"),
        RabbitQueue.classic(name + 5)
            .argument("x-max-priority", 5)
            .argument("x-dead-letter-exchange", "amq.fanout"));
  }

  @ParameterizedTest
  @MethodSource("queues")
  void retryQueue_hasTheSameTypeAsTheConsumedQueue(RabbitQueue source) throws Exception {
    broker.withChannel(
        c -> {
          source.declaration().declare(c);
          return true;
        });
    String retryQueue = source.name() + ".retry";
    RabbitQueue expected =
        QueueProperties.of(source.declaration()).type() == QueueType.CLASSIC
            ? RabbitQueue.classic(retryQueue)
            : RabbitQueue.quorum(retryQueue).argument("x-delivery-limit", 1_000_000);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.consumer(source.name()).start(delivery -> {});
      // The broker refuses this declaration if the existing queue has other arguments.
      messaging.declare(expected.argument("x-overflow", "reject-publish"));
    }
  }

  @Test
  void exclusiveConsumerOfAQuorumQueue_isRefused() throws Exception {
    String queue = ConsumerFixture.newName("shared");
    broker.withChannel(
        c -> c.queueDeclare(queue, true, false, false, Map.of("x-queue-type", "quorum")));
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      assertThatThrownBy(() -> messaging.consumer(queue).exclusive().start(delivery -> {}))
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining("quorum queues ignore exclusive()");
    }
  }

  @Test
  void latency_includesTheTimeFromThePublisherToTheConsumer() {
    String queue = ConsumerFixture.newName("latency");
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      MessageConsumer consumer = messaging.consumer(queue).start(delivery -> {});
      messaging.publisher(queue).open().publish(new byte[1]);
      eventually()
          .until(
              () ->
                  consumer.latency().histogram(Latency.Stage.TRANSIT).getTotalCount() == 1
                      && consumer.latency().histogram(Latency.Stage.END_TO_END).getTotalCount()
                          == 1);
    }
  }

  @Test
  void prefetchOfOne_leavesMessagesToOtherConsumers() throws Exception {
    String queue = ConsumerFixture.newName("busy");
    CountDownLatch begun = new CountDownLatch(1);
    CountDownLatch end = new CountDownLatch(1);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      messaging.publisher(queue, Codec.text()).open().publishAll(List.of("a", "b", "c", "d"));
      messaging
          .consumer(queue, Codec.text())
          .prefetch(1)
          .start(
              delivery -> {
                begun.countDown();
                end.await();
              });
      assertThat(begun.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();

      try (PullConsumer<String> other = messaging.consumer(queue, Codec.text()).pull()) {
        for (int i = 0; i < 3; i++) {
          Delivery<String> delivery = Objects.requireNonNull(other.poll(TIMEOUT));
          assertThat(delivery.redelivered()).isFalse();
          delivery.ack();
        }
      }
      end.countDown();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 100})
  void fixedPrefetch_isReachedButNotExceeded(int prefetch) throws Exception {
    String queue = ConsumerFixture.newName("fixed");
    CountDownLatch begun = new CountDownLatch(3);
    CountDownLatch end = new CountDownLatch(1);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      messaging.publisher(queue).open().publishAll(Collections.nCopies(200, new byte[10]));
      messaging
          .consumer(queue)
          .concurrency(3)
          .prefetch(prefetch)
          .start(
              delivery -> {
                begun.countDown();
                end.await();
              });
      assertThat(begun.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();

      eventually()
          .during(Duration.ofMillis(500))
          .until(
              () -> broker.withChannel(channel -> channel.messageCount(queue)) == 200 - prefetch);
      end.countDown();
    }
  }

  @Test
  void exceptionForInvalidSetting_containsNameAndRange() {
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      assertThatThrownBy(() -> messaging.consumer("q").concurrency(0))
          .hasMessage("concurrency must be from 1 to 10000, was 0");
      assertThatThrownBy(() -> messaging.consumer("q").memoryLimit(0))
          .hasMessageStartingWith("memoryLimit must be from 1 to ");
      assertThatThrownBy(() -> messaging.consumer("q").prefetch(0))
          .hasMessage("prefetch must be from 1 to 65535, was 0");
      assertThatThrownBy(() -> messaging.publisher("q").maxInFlight(0))
          .hasMessageStartingWith("maxInFlight must be from 1 to ");
      assertThatThrownBy(() -> messaging.publisher("q").timeout(Duration.ZERO))
          .hasMessageStartingWith("timeout must be from ");
      assertThatThrownBy(() -> messaging.consumer("q").deadLetter("q").start(delivery -> {}))
          .hasMessageContaining("its own dead letter");
    }
    assertThatThrownBy(() -> RabbitMessaging.builder().maxMessageBytes(0))
        .hasMessageStartingWith("maxMessageBytes must be from 1 to ");
  }

  @Test
  void exceptionForNullArgument_containsItsName() throws Exception {
    String queue = ConsumerFixture.newName("null");
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare(queue);
      Publisher<String> publisher = messaging.publisher(queue, Codec.text()).open();
      PullConsumer<String> consumer = messaging.consumer(queue, Codec.text()).pull();
      publisher.publish("one");
      Delivery<String> delivery = Objects.requireNonNull(consumer.poll(TIMEOUT));

      NullArguments.assertRefused(RabbitMessaging.builder(), RabbitMessaging.Builder.class);
      NullArguments.assertRefused(messaging, RabbitMessaging.class);
      NullArguments.assertRefused(messaging.publisher(queue), PublisherBuilder.class);
      NullArguments.assertRefused(messaging.consumer(queue), RabbitConsumerBuilder.class);
      NullArguments.assertRefused(publisher, Publisher.class);
      NullArguments.assertRefused(consumer, PullConsumer.class);
      NullArguments.assertRefused(delivery, Delivery.class);
      NullArguments.assertRefused(RabbitQueue.quorum(queue), RabbitQueue.class);
      NullArguments.assertRefused(Message.builder(new byte[0]), Message.Builder.class);
    }
  }

  @Test
  void tooLongName_isRefusedBeforeConnecting() {
    String name = "ä".repeat(128);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      for (ThrowingCallable each :
          List.<ThrowingCallable>of(
              () -> messaging.publisher(name),
              () -> messaging.exchangePublisher("amq.topic", name, Codec.text()),
              () -> messaging.consumer(name),
              () -> messaging.consumer("q").deadLetter(name),
              () -> messaging.consumer("q").deadLetterExchange(name, ""),
              () -> messaging.declareExchange(name, "topic"))) {
        assertThatThrownBy(each)
            .isInstanceOf(IllegalArgumentException.class)
            .hasMessageContaining("at most 255 bytes");
      }
      String name250 = "q".repeat(250);
      assertThatThrownBy(() -> messaging.consumer(name250).start(delivery -> {}))
          .hasMessageContaining("retry queue");
    }
    assertThatThrownBy(() -> RabbitMessaging.create("amqp://local host"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("space");
  }

  @Test
  void deletedQueue_isReportedWithAdviceToCreateIt() throws Exception {
    String queue = ConsumerFixture.newName("deleted");
    try (FaultProxy proxy = node.openProxy(); // so that a failure shows the frames
        RabbitMessaging messaging = watch(ConsumerFixture.through(node, proxy).build())) {
      broker.withChannel(channel -> channel.queueDeclare(queue, true, false, false, null));
      messaging.consumer(queue).start(delivery -> {});

      broker.withChannel(channel -> channel.queueDelete(queue));

      eventually()
          .untilAsserted(
              () ->
                  assertThat(messaging.health().findings())
                      .singleElement()
                      .satisfies(f -> assertThat(f.problem()).contains("404"))
                      .satisfies(f -> assertThat(f.advice()).contains("create")));
      messaging.declare(RabbitQueue.classic(queue));
      eventually().until(() -> messaging.health().status() == Health.Status.UP);
    }
  }

  @Test
  void boundQueue_receivesMessagesWithTheirRoutingKeys() {
    String queue = ConsumerFixture.newName("bound");
    String exchange = ConsumerFixture.newName("exchange");
    List<String> keys = new CopyOnWriteArrayList<>();
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declareExchange(exchange, "topic");
      messaging.declare(RabbitQueue.quorum(queue).bind(exchange, "orders.*"));
      Publisher<String> publisher =
          messaging.exchangePublisher(exchange, "orders.eu", Codec.text()).open();
      publisher.publish("one");
      publisher.publish("two", m -> m.routingKey("orders.us"));
      messaging
          .consumer(queue, Codec.text())
          .start(d -> keys.add(d.value() + " " + d.message().routingKey()));
      eventually().until(() -> keys.size() == 2);
    }
    assertThat(keys).containsExactlyInAnyOrder("one orders.eu", "two orders.us");
  }

  @Test
  void exclusiveQueue_isDeclaredAgainAfterReconnect() throws Exception {
    String queue = ConsumerFixture.newName("own");
    List<String> handled = new CopyOnWriteArrayList<>();
    try (FaultProxy proxy = node.openProxy();
        RabbitMessaging messaging = watch(RabbitMessaging.create(through(proxy)))) {
      messaging.declare(RabbitQueue.exclusive(queue));
      messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
      Publisher<String> publisher = messaging.publisher(queue, Codec.text()).open();
      publisher.publish("before");
      eventually().until(() -> handled.contains("before"));

      proxy.cut(FaultProxy.Cut.RESET);

      eventually()
          .ignoreExceptions()
          .until(
              () -> {
                publisher.publish("after");
                return handled.contains("after");
              });
    }
  }

  @Test
  void application_canStartBeforeTheBroker() throws Exception {
    String queue = ConsumerFixture.newName("later");
    List<String> handled = new CopyOnWriteArrayList<>();
    List<Event> events = new CopyOnWriteArrayList<>();
    try (FaultProxy proxy = node.openProxy()) {
      proxy.refuse();
      try (RabbitMessaging messaging =
          watch(RabbitMessaging.builder().uri(through(proxy)).onEvent(events::add).build())) {
        messaging.declare(queue);
        Publisher<String> publisher = messaging.publisher(queue, Codec.text()).open();
        messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
        assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN);

        proxy.accept();

        publisher.publish("one");
        eventually().until(() -> handled.contains("one"));
        eventually().until(() -> messaging.health().status() == Health.Status.UP);
      }
    }
    eventually()
        .untilAsserted(
            () -> assertThat(events).extracting(Event::type).contains(Event.Type.CONNECTED));
  }

  @Test
  void declarationRefusedAfterConnecting_isReportedByHealth() throws Exception {
    String queue = ConsumerFixture.newName("refused");
    broker.withChannel(
        c -> c.queueDeclare(queue, true, false, false, Map.of("x-queue-type", "classic")));
    try (FaultProxy proxy = node.openProxy()) {
      proxy.refuse();
      try (RabbitMessaging messaging = watch(RabbitMessaging.create(through(proxy)))) {
        messaging.declare(RabbitQueue.quorum(queue));
        proxy.accept();

        eventually()
            .until(
                () ->
                    messaging.health().findings().stream()
                        .anyMatch(f -> f.problem().contains("x-queue-type")));
        assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN);
      }
    }
  }

  private String through(FaultProxy proxy) {
    return node.uri().replace(":" + node.port(), ":" + proxy.port());
  }
}
