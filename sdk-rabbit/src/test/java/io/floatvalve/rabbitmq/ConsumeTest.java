package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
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
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of consumers with a real broker. */
@NeedsRabbit
@Timeout(120)
@SuppressWarnings("try") // consumers work in the background until they are closed
class ConsumeTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());

  @AfterEach
  void closeFixture() {
    fixture.close();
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

    try (MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .maxAttempts(3)
            .retryDelays(Duration.ofMillis(50), Duration.ofMillis(100))
            .deadLetter(dead)
            .start(
                delivery -> {
                  attempts.add(delivery.attempt());
                  throw new IllegalStateException("handler failed");
                })) {
      eventually().until(() -> fixture.ready(dead) == 1);
      eventually().until(() -> count(fixture.messaging, "consumer.messages", "dead_lettered") == 1);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(count(fixture.messaging, "consumer.messages", "retried"))
                      .isEqualTo(2));
      assertThat(findings(fixture.messaging)).doesNotContain("failed-messages-stuck");
    }

    assertThat(attempts).containsExactly(1, 2, 3);
    assertThat(fixture.ready(queue)).isZero();
    GetResponse letter = fixture.receiveAll(dead).get(0);
    assertThat(letter.getBody()).asString().isEqualTo("7");
    assertThat(letter.getProps().getMessageId()).isEqualTo("m-1");
    assertThat(letter.getProps().getExpiration()).isNull();
    Map<String, Object> headers = letter.getProps().getHeaders();
    assertThat(headers)
        .containsEntry(StoredHeaders.ATTEMPTS, 3)
        .containsKey(StoredHeaders.FAILED_AT);
    assertThat(headers.get("colour")).hasToString("red");
    assertThat(String.valueOf(headers.get(StoredHeaders.REASON))).contains("3", "handler failed");
    assertThat(headers.get(StoredHeaders.ORIGIN_QUEUE)).hasToString(queue);
    assertThat(headers.get(StoredHeaders.ORIGIN_KEY)).hasToString(queue);
    assertThat(fixture.ready(queue + ".retry")).isZero();
  }

  @Test
  void orderedConsumer_retriesInOrder_withoutARetryQueue() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 5);
    List<String> seen = new CopyOnWriteArrayList<>();

    try (MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .assumeSingleConsumer()
            .ordered()
            .retryDelays(Duration.ofMillis(30))
            .start(
                delivery -> {
                  seen.add(number(delivery) + "/" + delivery.attempt());
                  if (number(delivery) == 1 && delivery.attempt() < 3) {
                    delivery.retry();
                  }
                })) {
      eventually().until(() -> count(fixture.messaging, "consumer.messages", "acknowledged") == 5);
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
    try (FaultProxy proxy = fixture.node.openProxy();
        ConsumerFixture cut = new ConsumerFixture(fixture.node, through(fixture.node, proxy))) {
      List<Integer> seen = new CopyOnWriteArrayList<>();
      try (MessageConsumer consumer =
          cut.messaging
              .consumer(queue)
              .assumeSingleConsumer()
              .ordered()
              .streamOffset(50)
              .start(
                  delivery -> {
                    seen.add(number(delivery));
                    if (number(delivery) == 120 && delivery.attempt() == 1) {
                      delivery.retryAfter(Duration.ofMillis(1));
                    }
                  })) {
        eventually().until(() -> seen.contains(199));
        proxy.cut(FaultProxy.Cut.RESET);
        fixture.publish(queue, 200, 300);
        eventually().until(() -> seen.contains(299));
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
  void acksOfOneHandler_areCombined() throws Exception {
    assertThat(assertEachMessageIsAckedOnce(1)).hasSizeLessThan(1_000);
  }

  /** While one handler waits for the processor, later messages need an ack each. */
  @Test
  void acksOfSeveralHandlers_coverEachMessageOnce() throws Exception {
    assertEachMessageIsAckedOnce(4);
  }

  private List<AmqpTap.Event> assertEachMessageIsAckedOnce(int handlers) throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 2_000);
    try (FaultProxy proxy = fixture.node.openProxy()) {
      AmqpTap tap = AmqpTap.on(proxy);
      try (ConsumerFixture tapped =
              new ConsumerFixture(fixture.node, through(fixture.node, proxy));
          MessageConsumer consumer =
              tapped
                  .messaging
                  .consumer(queue)
                  .concurrency(handlers)
                  .prefetch(200)
                  .start(delivery -> {})) {
        eventually()
            .until(() -> count(tapped.messaging, "consumer.messages", "acknowledged") == 2_000);
        assertThat(tapped.messaging.close(TIMEOUT)).isTrue();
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
      assertThat(fixture.ready(queue)).isZero();
      return acks;
    }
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
                  .headers(Map.of("colour", "red", StoredHeaders.KEY, "k-1"))
                  .build(),
              "hello".getBytes(StandardCharsets.UTF_8));
          return true;
        });

    try (PullConsumer<byte[]> consumer = fixture.messaging.consumer(queue).pull()) {
      Delivery<byte[]> delivery = next(consumer);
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
      assertThat(delivery.ack()).isTrue();
    }
    assertThat(fixture.ready(queue)).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "classic, false, 0",
    "classic, true, 0",
    "quorum, true, 0",
    "quorum, false, 5",
    "quorum, true, 5"
  })
  void close_requeuesUnhandledMessagesInOrder(String type, boolean ordered, int deliveryLimit)
      throws Exception {
    String queue =
        fixture.queue(
            type, deliveryLimit == 0 ? Map.of() : Map.of("x-delivery-limit", deliveryLimit));
    fixture.publish(queue, 0, 200);
    var builder = fixture.messaging.consumer(queue);

    try (PullConsumer<byte[]> consumer =
        (ordered ? builder.assumeSingleConsumer().ordered() : builder).pull()) {
      for (int i = 0; i < 10; i++) {
        next(consumer).ack();
      }
      eventually().until(() -> count(fixture.messaging, "consumer.waiting") > 20);
    }

    eventually().until(() -> fixture.ready(queue) == 190);
    assertThat(fixture.broker.stored(queue))
        .isEqualTo(IntStream.range(10, 200).mapToObj(Integer::toString).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void waitingMessages_areRequeuedOnlyOnce_ifHandlersAreBlocked(String type) throws Exception {
    String queue = fixture.queue(type, Map.of());
    fixture.addBusyConsumer(queue);
    fixture.publish(queue, 0, 5_000);
    CountDownLatch handlersMayContinue = new CountDownLatch(1);
    AtomicInteger started = new AtomicInteger();

    try (MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .concurrency(8)
            .start(
                delivery -> {
                  // The handlers block only after the prefetch has grown.
                  if (started.incrementAndGet() > 2_000) {
                    handlersMayContinue.await();
                  }
                })) {
      // Waiting messages: 12 of the new consumer, and up to 10 of the old one.
      eventually()
          .untilAsserted(
              () -> {
                assertThat(started).as(fixture.messaging::explain).hasValue(2_008);
                assertThat(count(fixture.messaging, "consumer.messages", "requeued"))
                    .as(fixture.messaging::explain)
                    .isPositive();
                assertThat(count(fixture.messaging, "consumer.waiting"))
                    .as(fixture.messaging::explain)
                    .isLessThanOrEqualTo(22);
              });
      // The prefetch may still be changing, but then the requeuing must end.
      AtomicLong before = new AtomicLong(-1);
      eventually()
          .atMost(Duration.ofSeconds(20))
          .during(Duration.ofSeconds(3))
          .until(
              () -> count(fixture.messaging, "consumer.messages", "requeued"),
              requeued -> before.getAndSet(requeued) == requeued);

      assertThat(count(fixture.messaging, "consumer.waiting")).isLessThanOrEqualTo(22);
      handlersMayContinue.countDown();
      eventually()
          .until(() -> count(fixture.messaging, "consumer.messages", "acknowledged") == 5_000);
    }
  }

  @Test
  void missingQueue_isReportedAtStart() {
    Assertions.assertThatThrownBy(() -> fixture.messaging.consumer("no-such-queue").pull())
        .isInstanceOfSatisfying(
            BrokerException.class,
            e -> {
              assertThat(e.kind()).isEqualTo(BrokerException.Kind.NOT_FOUND);
              assertThat(e).hasMessageContaining("no-such-queue");
            });
  }
}
