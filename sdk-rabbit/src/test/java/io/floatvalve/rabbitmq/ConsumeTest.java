package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.settingsFor;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of consumers with a real broker. */
@NeedsRabbit
@Timeout(120)
class ConsumeTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void everyMessage_isHandledOnce_andAcknowledged(String type) throws Exception {
    String queue = fixture.queue(type, Map.of());
    fixture.publish(queue, 0, 3_000);
    Map<Integer, Integer> seen = new ConcurrentHashMap<>();

    try (Consumer consumer = fixture.messaging.consumer(settingsFor(queue))) {
      consumer.handle(
          delivery -> {
            seen.merge(number(delivery), 1, Integer::sum);
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 3_000);
      assertThat(consumer.drain(TIMEOUT)).isZero();
    }

    assertThat(seen).hasSize(3_000).containsValue(1).doesNotContainValue(2);
    await().atMost(TIMEOUT).until(() -> fixture.ready(queue) == 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void failedMessage_isRetried(String type) throws Exception {
    String queue = fixture.queue(type, Map.of());
    fixture.publish(queue, 0, 10);
    Map<Integer, Integer> seen = new ConcurrentHashMap<>();

    try (Consumer consumer =
        fixture.messaging.consumer(
            settingsFor(queue).withRetryDelays(List.of(Duration.ofMillis(20))))) {
      consumer.handle(
          delivery -> {
            int times = seen.merge(number(delivery), 1, Integer::sum);
            assertThat(delivery.attempt()).isEqualTo(times);
            return number(delivery) == 3 && times < 3 ? Settlement.retry() : Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 10);
    }

    assertThat(seen).containsEntry(3, 3).containsEntry(4, 1);
    assertThat(fixture.ready(queue)).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void rejectedMessage_isMovedToTheDeadLetterQueue(String type) throws Exception {
    String dead = fixture.queue("classic", Map.of());
    String queue = fixture.queue(type);
    fixture.publish(queue, 0, 10);

    try (Consumer consumer =
        fixture.messaging.consumer(settingsFor(queue).withDeadLetter(Address.queue(dead)))) {
      consumer.handle(
          delivery -> number(delivery) % 2 == 0 ? Settlement.reject("even") : Settlement.ack());
      await().atMost(TIMEOUT).until(() -> fixture.ready(dead) == 5);
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 5);
    }

    assertThat(fixture.ready(queue)).isZero();
    assertThat(fixture.events)
        .filteredOn(event -> event.type() == Event.Type.DEAD_LETTERED)
        .hasSize(5);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void deadLetter_keepsItsHeaders_andExplainsTheFailure(String type) throws Exception {
    String queue = fixture.queue(type);
    String dead = ConsumerFixture.newName("dead"); // Floatvalve creates this queue
    BasicProperties properties =
        new BasicProperties.Builder()
            .headers(Map.of("colour", "red", "CC", List.of("nowhere")))
            .expiration("60000")
            .messageId("m-1")
            .deliveryMode(2)
            .build();
    fixture.publish(queue, properties, "7".getBytes(StandardCharsets.UTF_8));
    List<Integer> attempts = new CopyOnWriteArrayList<>();

    try (Consumer consumer =
        fixture.messaging.consumer(
            settingsFor(queue)
                .withMaxAttempts(3)
                .withRetryDelays(List.of(Duration.ofMillis(50), Duration.ofMillis(100)))
                .withDeadLetter(Address.queue(dead)))) {
      consumer.handle(
          delivery -> {
            attempts.add(delivery.attempt());
            throw new IllegalStateException("handler failed");
          });
      await().atMost(TIMEOUT).until(() -> fixture.ready(dead) == 1);
      await().atMost(TIMEOUT).until(() -> consumer.status().rejected() == 1);
      assertThat(consumer.status().retried()).isEqualTo(2);
      assertThat(consumer.status().copiesFailed()).isZero();
    }

    assertThat(attempts).containsExactly(1, 2, 3);
    assertThat(fixture.ready(queue)).isZero();
    GetResponse letter = fixture.receiveAll(dead).get(0);
    assertThat(letter.getBody()).asString().isEqualTo("7");
    assertThat(letter.getProps().getMessageId()).isEqualTo("m-1");
    assertThat(letter.getProps().getExpiration()).isNull();
    Map<String, Object> headers = letter.getProps().getHeaders();
    assertThat(headers)
        .containsEntry(CopyProperties.ATTEMPTS, 3)
        .containsKey(CopyProperties.FAILED_AT);
    assertThat(headers.get("colour")).hasToString("red");
    assertThat(String.valueOf(headers.get(CopyProperties.REASON))).contains("3", "handler failed");
    assertThat(headers.get(CopyProperties.ORIGIN_QUEUE)).hasToString(queue);
    assertThat(headers.get(CopyProperties.ORIGIN_KEY)).hasToString(queue);
    assertThat(fixture.ready(queue + ".retry")).isZero();
  }

  @Test
  void orderedConsumer_retriesInOrder_withoutARetryQueue() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 5);
    List<String> seen = new CopyOnWriteArrayList<>();

    try (Consumer consumer =
        fixture.messaging.consumer(
            settingsFor(queue)
                .withOrdering(Ordering.TOTAL)
                .withRetryDelays(List.of(Duration.ofMillis(30))))) {
      consumer.handle(
          delivery -> {
            seen.add(number(delivery) + "/" + delivery.attempt());
            return number(delivery) == 1 && delivery.attempt() < 3
                ? Settlement.retry()
                : Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 5);
    }

    assertThat(seen).containsExactly("0/1", "1/1", "1/2", "1/3", "2/1", "3/1", "4/1");
    Assertions.assertThatThrownBy(() -> fixture.ready(queue + ".retry"))
        .rootCause()
        .hasMessageContainingAll("404", queue + ".retry");
  }

  @Test
  void stream_beginsAtTheGivenOffset_andContinuesAfterReconnect() throws Exception {
    String queue = ConsumerFixture.newName("stream");
    fixture.declare(queue, "stream", Map.of());
    fixture.publish(queue, 0, 200);
    try (FaultProxy proxy = FaultProxy.to(fixture.node.host(), fixture.node.port());
        ConsumerFixture cut =
            new ConsumerFixture(
                fixture.node,
                ConnectionSettings.at(
                    fixture.node.uri().replace(":" + fixture.node.port(), ":" + proxy.port())))) {
      List<Integer> seen = new CopyOnWriteArrayList<>();
      try (Consumer consumer =
          cut.messaging.consumer(
              settingsFor(queue)
                  .withOrdering(Ordering.TOTAL)
                  .withNative(
                      RabbitConsumerSettings.defaults().withStreamOffset(StreamOffset.at(50))))) {
        consumer.handle(
            delivery -> {
              seen.add(number(delivery));
              return number(delivery) == 120 && delivery.attempt() == 1
                  ? Settlement.retryAfter(Duration.ofMillis(1))
                  : Settlement.ack();
            });
        await().atMost(TIMEOUT).until(() -> seen.contains(199));
        proxy.cut(FaultProxy.Cut.RESET);
        fixture.publish(queue, 200, 300);
        await().atMost(TIMEOUT).until(() -> seen.contains(299));
      }

      assertThat(seen).startsWith(50, 51).doesNotContain(49);
      assertThat(Set.copyOf(seen)).hasSize(250);
      // After the reconnect, the stream continues near the last acknowledged message, so only few
      // messages arrive twice.
      assertThat(seen).hasSizeLessThan(251 + 100);
    }
    fixture.delete(queue);
  }

  @Test
  void acks_areCombined_andEachMessageIsAckedOnce() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 2_000);
    try (FaultProxy proxy = FaultProxy.to(fixture.node.host(), fixture.node.port())) {
      AmqpTap tap = AmqpTap.on(proxy);
      try (ConsumerFixture tapped =
              new ConsumerFixture(
                  fixture.node,
                  ConnectionSettings.at(
                      fixture.node.uri().replace(":" + fixture.node.port(), ":" + proxy.port())));
          Consumer consumer =
              tapped.messaging.consumer(
                  settingsFor(queue)
                      .withConcurrency(4)
                      .withPrefetchPolicy(PrefetchPolicy.fixed(200)))) {
        consumer.handle(delivery -> Settlement.ack());
        await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 2_000);
        assertThat(consumer.drain(TIMEOUT)).isZero();
      }
      List<AmqpTap.Event> acks = tap.methods("basic.ack");
      Set<Long> unacknowledged = new TreeSet<>();
      for (AmqpTap.Event each : tap.methods("basic.deliver")) {
        assertThat(unacknowledged.add(each.deliveryTag().orElseThrow())).isTrue();
      }
      assertThat(unacknowledged).hasSize(2_000);
      for (AmqpTap.Event each : acks) {
        long tag = each.deliveryTag().orElseThrow();
        assertThat(unacknowledged.removeIf(o -> each.multiple() ? o <= tag : o == tag)).isTrue();
      }
      assertThat(unacknowledged).isEmpty();
      assertThat(acks).hasSizeLessThan(1_000);
    }
    assertThat(fixture.ready(queue)).isZero();
  }

  @Test
  void receivedMessage_hasThePublishedProperties() throws Exception {
    String queue = fixture.queue("classic", Map.of());
    fixture.broker.withChannel(
        channel -> {
          channel.basicPublish(
              "",
              queue,
              new AMQP.BasicProperties.Builder()
                  .contentType("text/plain")
                  .messageId("m-1")
                  .headers(Map.of("colour", "red", MessageMapper.KEY, "k-1"))
                  .build(),
              "hello".getBytes(StandardCharsets.UTF_8));
          return true;
        });

    try (PullConsumer consumer = fixture.messaging.pullConsumer(settingsFor(queue))) {
      Delivery delivery = consumer.receive(TIMEOUT).orElseThrow();
      Message message = delivery.message();
      assertThat(message.payload()).asString().isEqualTo("hello");
      assertThat(message.contentType()).isEqualTo("text/plain");
      assertThat(message.messageId()).isEqualTo("m-1");
      assertThat(message.key()).isEqualTo("k-1");
      assertThat(message.headers()).isEqualTo(Map.of("colour", "red"));
      assertThat(delivery.unwrap(com.rabbitmq.client.Delivery.class).getBody())
          .asString()
          .isEqualTo("hello");
      assertThat(delivery.redelivered()).isFalse();
      assertThat(delivery.ack()).isEqualTo(Delivery.SettleResult.SETTLED);
    }
    assertThat(fixture.ready(queue)).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "classic, NONE, 0",
    "classic, TOTAL, 0",
    "quorum, TOTAL, 0",
    "quorum, NONE, 5",
    "quorum, TOTAL, 5"
  })
  void close_requeuesUnhandledMessagesInOrder(String type, Ordering ordering, int deliveryLimit)
      throws Exception {
    String queue =
        fixture.queue(
            type, deliveryLimit == 0 ? Map.of() : Map.of("x-delivery-limit", deliveryLimit));
    fixture.publish(queue, 0, 100);

    try (PullConsumer consumer =
        fixture.messaging.pullConsumer(
            settingsFor(queue).withMaxUnsettled(50).withOrdering(ordering))) {
      for (int i = 0; i < 10; i++) {
        consumer.receive(TIMEOUT).orElseThrow().ack();
      }
      await().atMost(TIMEOUT).until(() -> consumer.status().waiting() > 20);
    }

    assertThat(fixture.broker.stored(Address.queue(queue)))
        .isEqualTo(IntStream.range(10, 100).mapToObj(Integer::toString).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  @Tag("slow")
  void waitingMessages_areRequeuedOnlyOnce_ifHandlersAreBlocked(String type) throws Exception {
    String queue = fixture.queue(type, Map.of());
    fixture.publish(queue, 0, 5_000);
    CountDownLatch handlersMayContinue = new CountDownLatch(1);
    AtomicInteger started = new AtomicInteger();

    try (Consumer consumer = fixture.messaging.consumer(settingsFor(queue).withConcurrency(8))) {
      consumer.handle(
          delivery -> {
            // The handlers block only after the prefetch has grown.
            if (started.incrementAndGet() > 2_000) {
              handlersMayContinue.await();
            }
            return Settlement.ack();
          });
      // Waiting messages: 12 of the new consumer, and up to 10 of the old one.
      await()
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> {
                assertThat(started).as("with the status %s", consumer.status()).hasValue(2_008);
                assertThat(consumer.status().requeued())
                    .as("with the status %s", consumer.status())
                    .isPositive();
                assertThat(waiting(consumer))
                    .as("with the status %s", consumer.status())
                    .isLessThanOrEqualTo(22);
              });
      TimeUnit.SECONDS.sleep(1); // the prefetch may still be changing
      long before = consumer.status().requeued();

      TimeUnit.SECONDS.sleep(2);

      assertThat(waiting(consumer)).isLessThanOrEqualTo(22);
      assertThat(consumer.status().requeued()).isEqualTo(before);
      handlersMayContinue.countDown();
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 5_000);
    }
  }

  private static int waiting(Consumer consumer) {
    return consumer.status().waiting();
  }

  @Test
  void missingQueue_isReportedAtStart() {
    Assertions.assertThatThrownBy(() -> fixture.messaging.consumer(settingsFor("no-such-queue")))
        .isInstanceOfSatisfying(
            BrokerException.class,
            e -> {
              assertThat(e.kind()).isEqualTo(BrokerException.Kind.NOT_FOUND);
              assertThat(e).hasMessageContaining("no-such-queue");
            });
  }

  @Test
  void consumer_mustHaveExactlyOneQueue() {
    for (ConsumerSettings settings :
        List.of(
            ConsumerSettings.from(Address.exchange("amq.direct", "k")),
            ConsumerSettings.from(Address.topic("t")),
            ConsumerSettings.from(Address.queue("a"), Address.queue("b")))) {
      Assertions.assertThatThrownBy(() -> fixture.messaging.consumer(settings))
          .isInstanceOfSatisfying(
              BrokerException.class,
              e -> assertThat(e.kind()).isEqualTo(BrokerException.Kind.INVALID));
    }
  }
}
