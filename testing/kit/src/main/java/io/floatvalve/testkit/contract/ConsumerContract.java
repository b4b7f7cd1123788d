package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ConsumerStatus;
import io.floatvalve.internal.consume.ConsumerStatus.State;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.Delivery.SettleResult;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.contract.ConsumerBrokerUnderTest.DeadLetter;
import io.floatvalve.testkit.contract.HandlerRecorder.Call;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests of consumers that every adapter must pass on its real broker. An adapter extends this
 * class. All tests share one connection, and each has its own queue or topic. The tests in sdk-api
 * cover everything that needs no broker.
 */
@Timeout(180)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class ConsumerContract {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  // Added to the expected durations, because a busy machine is slow.
  private static final Duration GRACE = Duration.ofSeconds(10);
  private static final List<Duration> DELAYS =
      List.of(Duration.ofMillis(300), Duration.ofMillis(700));

  private ConsumerBrokerUnderTest broker;
  private ConsumerFixture fixture;

  /** Creates the tests. */
  protected ConsumerContract() {}

  /** Returns the broker for the tests. Called once. The broker is closed at the end. */
  protected abstract ConsumerBrokerUnderTest broker() throws Exception;

  @BeforeAll
  final void openFixture() throws Exception {
    broker = broker();
    fixture = new ConsumerFixture(broker);
  }

  @AfterAll
  final void closeFixture() throws Exception {
    if (fixture != null) {
      fixture.close().get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    }
    if (broker != null) {
      broker.close();
    }
  }

  @AfterEach
  final void prepareNextTest() throws Exception {
    fixture.prepareNextTest();
  }

  private static void waitUntil(Callable<Boolean> condition) {
    await().atMost(LIMIT).until(condition);
  }

  private static void awaitOpen(CountDownLatch latch) throws InterruptedException {
    assertThat(latch.await(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
  }

  /**
   * Checks that the consumer has settled all messages, and has counted each polled message once.
   */
  private static void assertAllSettled(ConsumerStatus status) {
    assertThat(status.inHandlers()).as("messages in handlers; status: %s", status).isZero();
    assertThat(status.waitingInEngine())
        .as("messages waiting in the engine; status: %s", status)
        .isZero();
    assertThat(status.inFailureHandling())
        .as("messages in failure handling; status: %s", status)
        .isZero();
    assertThat(status.unsettledBytes()).as("unacknowledged bytes; status: %s", status).isZero();
    assertThat(status.oldestUnsettled())
        .as("age of the oldest unacknowledged message; status: %s", status)
        .isZero();
    long settled =
        status.acknowledged() + status.retried() + status.rejected() + status.channelLost();
    // Some requeued messages were never polled, because they were still in the buffer of the client
    // library.
    assertThat(status.polled())
        .as("polled messages; status: %s", status)
        .isBetween(settled, settled + status.requeued());
  }

  /** Closes a consumer, and checks that the broker has no unacknowledged messages. */
  private void assertAllAcknowledged(Consumer consumer) throws Exception {
    assertThat(consumer.drain(LIMIT)).isZero();
    assertAllSettled(consumer.status());
    consumer.close();
    awaitUnacknowledged(0);
  }

  private void awaitUnacknowledged(long count) {
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(fixture.unacknowledged())
                    .as("messages unacknowledged at the broker")
                    .isEqualTo(count));
  }

  /**
   * Consumes the remaining messages with another consumer. Returns them in the order of their
   * arrival.
   *
   * @param count how many messages to wait for
   */
  private List<String> consumeRemaining(int count) {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    try (Consumer consumer = fixture.consumer(settings -> settings.withOrdering(Ordering.TOTAL))) {
      consumer.handle(
          delivery -> {
            received.add(TestMessages.text(delivery));
            return Settlement.ack();
          });
      await()
          .atMost(LIMIT)
          .untilAsserted(
              () ->
                  assertThat(received).as("remaining messages").hasSizeGreaterThanOrEqualTo(count));
      assertThat(consumer.drain(LIMIT)).isZero();
    }
    return List.copyOf(received);
  }

  /** Counts how often an object is deserialised. */
  private static final class Deserialised implements Serializable {
    private static final long serialVersionUID = 1;
    private static final AtomicInteger COUNT = new AtomicInteger();

    private void readObject(ObjectInputStream in) throws IOException, ClassNotFoundException {
      in.defaultReadObject();
      COUNT.incrementAndGet();
    }
  }

  @Test
  void serialisedJavaObject_isDeliveredAsBytes() throws Exception {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
      out.writeObject(new Deserialised());
    }
    byte[] serialised = bytes.toByteArray();
    BlockingQueue<Delivery> handled = new LinkedBlockingQueue<>();
    fixture
        .consumer()
        .handle(
            delivery -> {
              handled.add(delivery);
              return Settlement.ack();
            });

    fixture.publish(
        List.of(
            Message.builder(serialised)
                .contentType("application/x-java-serialized-object")
                .header("java-object", serialised)
                .header("JMSType", "ObjectMessage")
                .build()));

    Delivery delivery = handled.poll(LIMIT.toSeconds(), TimeUnit.SECONDS);
    assertThat(delivery).isNotNull();
    assertThat(delivery.message().payload()).isEqualTo(serialised);
    assertThat(delivery.message().headers().get("java-object")).isEqualTo(serialised);
    assertThat(Deserialised.COUNT).hasValue(0);
  }

  @Test
  void everyMessage_isHandledOnceAndAcknowledged() throws Exception {
    List<Message> messages = TestMessages.messages("m", 3_000);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer = fixture.consumer();
    consumer.handle(handlers.record(delivery -> Settlement.ack()));

    fixture.publish(messages);

    waitUntil(() -> handlers.returned() >= 3_000 && consumer.status().acknowledged() == 3_000);
    handlers.assertHandledOnce(messages);
    assertThat(consumer.status().polled()).isEqualTo(3_000);
    assertAllAcknowledged(consumer);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  void rateLimit_isNotExceeded_andNoMessageIsLost() throws Exception {
    List<Message> messages = TestMessages.messages("m", 300);
    List<RateLimit> limits = List.of(RateLimit.messagesPerSecond(200));
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer = fixture.consumer(settings -> settings.withRateLimits(limits));
    long began = System.nanoTime();

    consumer.handle(handlers.record(delivery -> Settlement.ack()));

    waitUntil(() -> handlers.returned() >= 300 && consumer.status().acknowledged() == 300);
    // At 200 messages per second, 300 messages take 1.5 s. The test accepts 1.4 s, because the
    // first few messages are not delayed.
    assertThat(System.nanoTime() - began).isGreaterThan(Duration.ofMillis(1_400).toNanos());
    handlers.assertHandledOnce(messages);
    assertAllAcknowledged(consumer);
  }

  @Test
  void messages_areReceivedOnlyAfterTheHandlerIsSet() throws Exception {
    List<Message> messages = TestMessages.messages("m", 200);
    fixture.publish(messages);
    Consumer consumer = fixture.consumer();
    ConsumerStatus idle = consumer.status();
    HandlerRecorder handlers = new HandlerRecorder();

    consumer.handle(handlers.record(delivery -> Settlement.ack()));

    assertThat(idle.state()).isEqualTo(State.IDLE);
    assertThat(idle.polled()).isZero();
    assertThat(idle.waiting()).isZero();
    waitUntil(() -> consumer.status().acknowledged() == 200);
    handlers.assertHandledOnce(messages);
    assertThat(consumer.status().state()).isEqualTo(State.RUNNING);
    assertAllAcknowledged(consumer);
  }

  @Test
  void asyncHandlerThatFailsOrReturnsNull_causesARetry() throws Exception {
    fixture.publish("m", 3);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer = fixture.consumer(settings -> settings.withRetryDelays(DELAYS));
    consumer.handleAsync(
        delivery -> {
          String text = handlers.recordStart(delivery);
          handlers.recordReturn(text);
          if (delivery.attempt() > 1) {
            return CompletableFuture.completedFuture(Settlement.ack());
          }
          return switch (text) {
            case "m-0" ->
                CompletableFuture.failedFuture(
                    new IllegalStateException("planned failure of the future"));
            case "m-1" -> null;
            default -> throw new IllegalStateException("planned failure of the handler");
          };
        });

    waitUntil(() -> consumer.status().acknowledged() == 3);
    assertThat(handlers.calls())
        .extracting(Call::attempt)
        .containsExactlyInAnyOrder(1, 1, 1, 2, 2, 2);
    assertAllAcknowledged(consumer);
  }

  @Test
  void executorOfTheApplication_runsTheHandlers() throws Exception {
    fixture.publish("m", 100);
    Set<String> threads = ConcurrentHashMap.newKeySet();
    ExecutorService executor =
        Executors.newFixedThreadPool(2, task -> new Thread(task, "given-executor"));
    try {
      Consumer consumer =
          fixture.consumer(settings -> settings.withExecutor(executor).withConcurrency(8));
      consumer.handle(
          delivery -> {
            threads.add(Thread.currentThread().getName());
            return Settlement.ack();
          });

      waitUntil(() -> consumer.status().acknowledged() == 100);
      assertAllAcknowledged(consumer);

      assertThat(threads).containsExactly("given-executor");
      assertThat(executor.submit(() -> "still there").get()).isEqualTo("still there");
    } finally {
      executor.shutdownNow();
    }
  }

  @Test
  void twoConsumers_shareTheMessages() throws Exception {
    List<Message> messages = TestMessages.messages("m", 1_000);
    HandlerRecorder one = new HandlerRecorder();
    HandlerRecorder other = new HandlerRecorder();
    Consumer first = fixture.consumer();
    Consumer second = fixture.consumer();
    first.handle(one.record(delivery -> Settlement.ack()));
    second.handle(other.record(delivery -> Settlement.ack()));

    fixture.publish(messages);

    waitUntil(() -> first.status().acknowledged() + second.status().acknowledged() >= 1_000);
    List<String> all = new ArrayList<>(one.texts());
    all.addAll(other.texts());
    assertThat(all).containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 1_000));
    assertThat(one.started()).isPositive();
    assertThat(other.started()).isPositive();
    assertThat(first.drain(LIMIT)).isZero();
    first.close();
    assertAllAcknowledged(second);
  }

  private static Message messageWithAllProperties() {
    return Message.builder("Grüße, \u0000 and \uD83D\uDC1F".getBytes(StandardCharsets.UTF_8))
        .key("a key")
        .contentType("text/plain; charset=utf-8")
        .messageId("id-1")
        .correlationId("correlation-1")
        .replyTo("answers")
        .timestamp(Instant.parse("2024-02-29T12:34:56Z"))
        .priority(3)
        .header("text", "zażółć")
        .header("empty", "")
        .header("yes", true)
        .header("byte", (byte) -7)
        .header("short", (short) -30_000)
        .header("int", Integer.MIN_VALUE)
        .header("long", Long.MAX_VALUE)
        .header("float", 1.5f)
        .header("double", -2.25e100)
        .header("decimal", new BigDecimal("12345.678"))
        .header("instant", Instant.parse("2020-01-01T00:00:00Z"))
        .header("bytes", new byte[] {0, -1, 127})
        .header("list", List.of("a", 1, List.of(2L)))
        .header("map", Map.of("inner", Map.of("deep", false)))
        .build();
  }

  private static void assertSameContent(Message found, Message published) {
    assertThat(found.payload()).isEqualTo(published.payload());
    assertThat(found.headers())
        .usingRecursiveComparison()
        .ignoringCollectionOrder()
        .isEqualTo(published.headers());
    found
        .headers()
        .forEach(
            (name, value) ->
                assertThat(value)
                    .as("header %s", name)
                    .satisfiesAnyOf(
                        same -> assertThat(same).isInstanceOf(List.class),
                        same -> assertThat(same).isInstanceOf(Map.class),
                        same ->
                            assertThat(same)
                                .hasSameClassAs(
                                    Objects.requireNonNull(published.headers().get(name)))));
    assertThat(found.key()).isEqualTo(published.key());
    assertThat(found.contentType()).isEqualTo(published.contentType());
    assertThat(found.messageId()).isEqualTo(published.messageId());
    assertThat(found.correlationId()).isEqualTo(published.correlationId());
    assertThat(found.replyTo()).isEqualTo(published.replyTo());
    assertThat(found.timestamp()).isEqualTo(published.timestamp());
    assertThat(found.priority()).isEqualTo(published.priority());
  }

  @Test
  void retriesAndDeadLetters_equalThePublishedMessage() throws Exception {
    Message published = messageWithAllProperties();
    List<Message> seen = new ArrayList<>();
    Consumer consumer =
        fixture.consumer(settings -> settings.withMaxAttempts(2).withRetryDelays(DELAYS));
    consumer.handle(
        delivery -> {
          synchronized (seen) {
            seen.add(delivery.message());
          }
          return Settlement.retry();
        });

    fixture.publish(List.of(published));

    waitUntil(() -> consumer.status().rejected() == 1);
    synchronized (seen) {
      assertThat(seen).hasSize(2).allSatisfy(each -> assertSameContent(each, published));
    }
    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(
            letter ->
                assertSameContent(
                    letter.message(), withFloatvalveHeaders(published, letter.message())));
    assertAllAcknowledged(consumer);
  }

  /**
   * Returns the published message with the headers that Floatvalve has added to its dead letter,
   * such as the reason for the failure.
   */
  private static Message withFloatvalveHeaders(Message published, Message letter) {
    Message.Builder copy = published.toBuilder();
    letter
        .headers()
        .forEach(
            (name, value) -> {
              if (name.startsWith("x-floatvalve-")) {
                copy.header(name, value);
              }
            });
    return copy.build();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 300_000, 1_500_000})
  void bodyOfAnySize_arrivesUnchanged(int size) throws Exception {
    byte[] body = new byte[size];
    for (int i = 0; i < size; i++) {
      body[i] = (byte) (i * 31 + i / 251);
    }
    CompletableFuture<Message> got = new CompletableFuture<>();
    Consumer consumer = fixture.consumer();
    consumer.handle(
        delivery -> {
          got.complete(delivery.message());
          return Settlement.ack();
        });

    fixture.publish(List.of(Message.of(body)));

    Message message = got.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    assertThat(Arrays.equals(message.payload(), body)).isTrue();
    assertThat(message.headers()).isEmpty();
    assertThat(message.key()).isNull();
    waitUntil(() -> consumer.status().acknowledged() == 1);
    assertAllAcknowledged(consumer);
  }

  @Test
  void delivery_hasItsAttemptNumberAndArrivalTime() throws Exception {
    fixture.publish(List.of(Load.message("secret-0")));
    CompletableFuture<Delivery> got = new CompletableFuture<>();
    Consumer consumer = fixture.consumer();
    consumer.handle(
        delivery -> {
          got.complete(delivery);
          return Settlement.ack();
        });

    Delivery delivery = got.get(LIMIT.toSeconds(), TimeUnit.SECONDS);

    assertThat(delivery.attempt()).isEqualTo(1);
    assertThat(delivery.deliveryCount()).isBetween(0, 1);
    assertThat(delivery.redelivered()).isFalse();
    assertThat(delivery.sinceArrival()).isBetween(Duration.ZERO, LIMIT);
    assertThat(delivery.message()).isSameAs(delivery.message());
    assertThat(delivery.unwrap(Object.class)).isNotNull();
    assertThatExceptionOfType(ClassCastException.class)
        .isThrownBy(() -> delivery.unwrap(StringBuilder.class));
    assertThat(delivery.toString()).doesNotContain("secret");
  }

  @Test
  void handlerResult_isIgnored_ifTheHandlerHasAcknowledged() throws Exception {
    fixture.publish("m", 10);
    HandlerRecorder handlers = new HandlerRecorder();
    Queue<SettleResult> answers = new ConcurrentLinkedQueue<>();
    Consumer consumer = fixture.consumer();
    consumer.handle(
        handlers.record(
            delivery -> {
              answers.add(delivery.ack());
              if (TestMessages.number(TestMessages.text(delivery)) % 2 == 0) {
                throw new IllegalStateException("thrown after the acknowledgement");
              }
              return Settlement.reject("returned after the acknowledgement");
            }));

    waitUntil(() -> handlers.returned() == 10);

    assertAllAcknowledged(consumer);
    assertThat(answers).hasSize(10).containsOnly(SettleResult.SETTLED);
    assertThat(consumer.status().acknowledged()).isEqualTo(10);
    assertThat(handlers.started()).isEqualTo(10);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  void ackAfterClose_isIgnored_andTheMessageIsRedelivered() throws Exception {
    fixture.publish("m", 3);
    Queue<Delivery> open = new ConcurrentLinkedQueue<>();
    Consumer consumer = fixture.consumer(settings -> settings.withCloseTimeout(Duration.ZERO));
    consumer.handleAsync(
        delivery -> {
          open.add(delivery);
          return new CompletableFuture<>();
        });
    waitUntil(() -> open.size() == 3);

    consumer.close();

    assertThat(open)
        .allSatisfy(
            delivery -> {
              assertThat(delivery.ack()).isEqualTo(SettleResult.CHANNEL_LOST);
              assertThat(delivery.retry()).isEqualTo(SettleResult.CHANNEL_LOST);
            });
    assertThat(consumer.status().channelLost()).isEqualTo(3);
    assertAllSettled(consumer.status());
    assertThat(consumeRemaining(3)).containsExactly("m-0", "m-1", "m-2");
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  void retry_isHandledAfterItsDelay(Ordering ordering) throws Exception {
    Duration delay = Duration.ofMillis(1_200);
    fixture.publish("m", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    AtomicLong settled = new AtomicLong();
    Consumer consumer =
        fixture.consumer(
            settings -> settings.withOrdering(ordering).withRetryDelays(List.of(delay)));
    consumer.handle(
        handlers.record(
            delivery -> {
              if (delivery.attempt() == 1) {
                settled.set(System.nanoTime());
                return Settlement.retryAfter(delay);
              }
              return Settlement.ack();
            }));

    waitUntil(() -> consumer.status().acknowledged() == 1);

    assertThat(handlers.calls()).extracting(Call::attempt).containsExactly(1, 2);
    Call second = handlers.calls().get(1);
    assertThat(second.redelivered()).isTrue();
    assertThat(Duration.ofNanos(second.startedNanos() - settled.get())).isBetween(delay, LIMIT);
    assertThat(consumer.status().retried() + consumer.status().retriedLocally()).isEqualTo(1);
    assertAllAcknowledged(consumer);
  }

  @Test
  void retryAfter_overridesTheConfiguredRetryDelay() throws Exception {
    Duration delay = Duration.ofMillis(1_200);
    fixture.publish("m", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    AtomicLong settled = new AtomicLong();
    Consumer consumer =
        fixture.consumer(settings -> settings.withRetryDelays(List.of(Duration.ofMillis(100))));
    consumer.handle(
        handlers.record(
            delivery -> {
              if (delivery.attempt() == 1) {
                settled.set(System.nanoTime());
                return Settlement.retryAfter(delay);
              }
              return Settlement.ack();
            }));

    waitUntil(() -> consumer.status().acknowledged() == 1);

    assertThat(handlers.calls()).extracting(Call::attempt).containsExactly(1, 2);
    assertThat(Duration.ofNanos(handlers.calls().get(1).startedNanos() - settled.get()))
        .isBetween(delay, LIMIT);
    assertAllAcknowledged(consumer);
  }

  @Test
  void retry_doesNotDelayOtherMessages() throws Exception {
    fixture.publish("m", 50);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings.withConcurrency(1).withRetryDelays(List.of(Duration.ofSeconds(2))));
    consumer.handle(
        handlers.record(
            delivery ->
                delivery.attempt() == 1 && TestMessages.text(delivery).equals("m-0")
                    ? Settlement.retry()
                    : Settlement.ack()));

    waitUntil(() -> consumer.status().acknowledged() == 50);

    List<String> texts = handlers.texts();
    assertThat(texts).hasSize(51);
    assertThat(texts.get(50)).as("last handled message").isEqualTo("m-0");
    assertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  void failingMessage_isRetriedAndThenDeadLettered(Ordering ordering) throws Exception {
    List<Message> messages = TestMessages.messages("body", 20);
    fixture.publish(messages);
    Instant begun = Instant.now();
    HandlerRecorder handlers = new HandlerRecorder();
    Map<Integer, Long> ended = new ConcurrentHashMap<>();
    Consumer consumer =
        fixture.consumer(
            settings -> settings.withOrdering(ordering).withMaxAttempts(4).withRetryDelays(DELAYS));
    consumer.handle(
        handlers.record(
            delivery -> {
              if (!TestMessages.text(delivery).equals("body-7")) {
                return Settlement.ack();
              }
              ended.put(delivery.attempt(), System.nanoTime());
              throw new IllegalStateException("poison message");
            }));

    waitUntil(() -> consumer.status().acknowledged() == 19 && consumer.status().rejected() == 1);

    handlers.assertAllHandled(messages);
    List<Call> calls = handlers.calls("body-7");
    assertThat(calls).extracting(Call::attempt).containsExactly(1, 2, 3, 4);
    assertThat(handlers.started()).isEqualTo(23);
    for (int attempt = 1; attempt < 4; attempt++) {
      Duration waited =
          Duration.ofNanos(
              calls.get(attempt).startedNanos() - Objects.requireNonNull(ended.get(attempt)));
      Duration delay = DELAYS.get(Math.min(attempt, DELAYS.size()) - 1);
      assertThat(waited).as("delay before attempt %s", attempt + 1).isBetween(delay, LIMIT);
    }
    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(
            letter -> {
              assertThat(TestMessages.texts(List.of(letter.message()))).containsExactly("body-7");
              assertThat(letter.attempts()).isEqualTo(4);
              assertThat(letter.reason()).contains("poison");
              // Some brokers store times without fractions of a second.
              assertThat(letter.at()).isBetween(begun.minusSeconds(1), Instant.now());
            });
    waitUntil(() -> !fixture.events(Event.Type.DEAD_LETTERED).isEmpty());
    assertThat(fixture.events(Event.Type.DEAD_LETTERED))
        .singleElement()
        .satisfies(
            event -> assertThat(event.text()).contains("poison", "4").doesNotContain("body-7"));
    assertThat(fixture.events(Event.Type.HANDLER_FAILED))
        .hasSize(3) // The fourth failure is reported by DEAD_LETTERED instead.
        .allSatisfy(event -> assertThat(event.cause()).isNotNull());
    assertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  void rejectedMessage_isDeadLetteredWithTheReason(Ordering ordering) throws Exception {
    List<Message> messages = TestMessages.messages("m", 30);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer = fixture.consumer(settings -> settings.withOrdering(ordering));
    consumer.handle(
        handlers.record(
            delivery ->
                TestMessages.number(TestMessages.text(delivery)) % 3 == 0
                    ? Settlement.reject("a third: " + TestMessages.text(delivery))
                    : Settlement.ack()));

    waitUntil(() -> consumer.status().acknowledged() == 20 && consumer.status().rejected() == 10);

    handlers.assertHandledOnce(messages);
    List<DeadLetter> letters = fixture.deadLetters();
    assertThat(letters)
        .hasSize(10)
        .allSatisfy(
            letter -> {
              String text = new String(letter.message().payload(), StandardCharsets.UTF_8);
              assertThat(letter.reason()).isEqualTo("a third: " + text);
              assertThat(letter.attempts()).isEqualTo(1);
            });
    assertAllAcknowledged(consumer);
  }

  @Test
  void longReason_doesNotPreventTheDeadLetter() throws Exception {
    fixture.publish("m", 1);
    Consumer consumer = fixture.consumer();
    consumer.handle(delivery -> Settlement.reject("wörd ".repeat(60_000)));

    waitUntil(() -> consumer.status().rejected() == 1);

    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(letter -> assertThat(letter.reason()).startsWith("wörd wörd "));
    assertThat(consumer.status().copiesFailed()).isZero();
    assertAllAcknowledged(consumer);
  }

  @Test
  void runningHandlers_areLimitedByTheConcurrency() throws Exception {
    fixture.publish("m", 100);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = fixture.consumer(settings -> settings.withConcurrency(5));
    consumer.handle(
        handlers.record(
            delivery -> {
              awaitOpen(release);
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 5 && consumer.status().waiting() > 0);
    assertThat(consumer.status().inHandlers()).isEqualTo(5);
    release.countDown();

    waitUntil(() -> consumer.status().acknowledged() == 100);

    assertThat(handlers.maxRunning()).isEqualTo(5);
    assertAllAcknowledged(consumer);
  }

  @Test
  void messagesOfOneKey_areHandledInOrder_othersInParallel() throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(16, 100);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(settings -> settings.withOrdering(Ordering.BY_KEY).withConcurrency(8));
    consumer.handle(
        handlers.record(
            delivery -> {
              int number = TestMessages.number(TestMessages.text(delivery));
              TimeUnit.MICROSECONDS.sleep(number % 7 * 200L);
              return Settlement.ack();
            }));

    fixture.publish(messages);

    waitUntil(() -> consumer.status().acknowledged() == 1_600);
    handlers.assertHandledOnce(messages);
    handlers.assertOneHandlerPerKey();
    handlers.assertKeyOrder();
    assertThat(handlers.maxRunning()).isBetween(2, 8);
    assertAllAcknowledged(consumer);
  }

  @Test
  void nextMessageOfAKey_waitsUntilTheHandlerHasReturned() throws Exception {
    fixture.publish("m", 2);
    fixture.publish("other", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = fixture.consumer(settings -> settings.withOrdering(Ordering.BY_KEY));
    consumer.handle(
        handlers.record(
            delivery -> {
              if (TestMessages.text(delivery).equals("m-0")) {
                assertThat(delivery.ack()).isEqualTo(SettleResult.SETTLED);
                awaitOpen(release);
              }
              return Settlement.ack();
            }));

    // The handler of m-0 has acknowledged its message, but still runs. So m-1, which has the same
    // key, must wait.
    waitUntil(() -> consumer.status().acknowledged() == 2);
    assertThat(handlers.texts("m")).containsExactly("m-0");
    release.countDown();

    waitUntil(() -> consumer.status().acknowledged() == 3);
    handlers.assertOneHandlerPerKey();
    assertAllAcknowledged(consumer);
  }

  @Test
  void retry_delaysOnlyMessagesWithTheSameKey() throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(6, 20);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Map<String, Queue<String>> acknowledged = new ConcurrentHashMap<>();
    AtomicInteger othersDone = new AtomicInteger();
    AtomicBoolean othersContinued = new AtomicBoolean();
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings
                    .withOrdering(Ordering.BY_KEY)
                    .withRetryDelays(List.of(Duration.ofMillis(1_500))));
    consumer.handle(
        handlers.record(
            delivery -> {
              String text = TestMessages.text(delivery);
              String key = String.valueOf(delivery.message().key());
              if (text.equals("k0-3")) {
                if (delivery.attempt() == 1) {
                  return Settlement.retry();
                }
                othersContinued.set(othersDone.get() > 15);
              }
              if (!key.equals("k0")) {
                othersDone.incrementAndGet();
              }
              acknowledged.computeIfAbsent(key, k -> new ConcurrentLinkedQueue<>()).add(text);
              return Settlement.ack();
            }));

    waitUntil(() -> consumer.status().acknowledged() == 120);

    assertThat(acknowledged).hasSize(6);
    acknowledged.forEach(
        (key, texts) -> assertThat(texts).containsExactlyElementsOf(TestMessages.texts(key, 20)));
    handlers.assertOneHandlerPerKey();
    assertThat(handlers.texts("k0").subList(3, 5)).containsExactly("k0-3", "k0-3");
    assertThat(othersContinued).isTrue();
    assertAllAcknowledged(consumer);
  }

  @Test
  void deadLetter_doesNotBlockLaterMessagesWithItsKey() throws Exception {
    fixture.publish("m", 10);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings
                    .withOrdering(Ordering.BY_KEY)
                    .withMaxAttempts(2)
                    .withRetryDelays(List.of(Duration.ofMillis(50))));
    consumer.handle(
        handlers.record(
            delivery -> {
              if (TestMessages.text(delivery).equals("m-4")) {
                throw new IllegalStateException("poison message");
              }
              return Settlement.ack();
            }));

    waitUntil(() -> consumer.status().acknowledged() == 9 && consumer.status().rejected() == 1);

    List<String> expected = new ArrayList<>(TestMessages.texts("m", 10));
    expected.add(5, "m-4");
    assertThat(handlers.texts()).containsExactlyElementsOf(expected);
    assertThat(fixture.deadLetters()).hasSize(1);
    assertAllAcknowledged(consumer);
  }

  @Test
  void messagesWithoutAKey_areHandledInParallel() throws Exception {
    List<Message> messages =
        IntStream.range(0, 20).mapToObj(i -> Load.message("none-" + i)).toList();
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer =
        fixture.consumer(settings -> settings.withOrdering(Ordering.BY_KEY).withConcurrency(3));
    consumer.handle(
        handlers.record(
            delivery -> {
              awaitOpen(release);
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 3);
    release.countDown();

    waitUntil(() -> consumer.status().acknowledged() == 20);
    handlers.assertHandledOnce(messages);
    assertAllAcknowledged(consumer);
  }

  @Test
  void orderedConsumer_keepsTheOrderAcrossRetries() throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(4, 50);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings
                    .withOrdering(Ordering.TOTAL)
                    .withConcurrency(8)
                    .withRetryDelays(List.of(Duration.ofMillis(200))));
    consumer.handle(
        handlers.record(
            delivery -> {
              String text = TestMessages.text(delivery);
              if (text.equals("k1-10") && delivery.attempt() < 3) {
                throw new IllegalStateException("planned failure");
              }
              return text.equals("k2-20") ? Settlement.reject("bad") : Settlement.ack();
            }));

    waitUntil(() -> consumer.status().acknowledged() == 199 && consumer.status().rejected() == 1);

    List<String> expected = new ArrayList<>();
    for (Message each : messages) {
      String text = new String(each.payload(), StandardCharsets.UTF_8);
      expected.add(text);
      if (text.equals("k1-10")) {
        expected.addAll(List.of(text, text));
      }
    }
    assertThat(handlers.texts()).containsExactlyElementsOf(expected);
    assertThat(handlers.maxRunning()).isEqualTo(1);
    assertThat(consumer.status().retriedLocally()).isEqualTo(2);
    assertAllAcknowledged(consumer);
  }

  @Test
  void pausedConsumer_startsNoHandlers_andPrefetchesLittle() throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(settings -> settings.withPrefetchPolicy(PrefetchPolicy.fixed(20)));
    consumer.pause();
    consumer.handle(handlers.record(delivery -> Settlement.ack()));
    fixture.publish("m", 500);

    waitUntil(() -> consumer.status().waiting() > 0);

    ConsumerStatus paused = consumer.status();
    // The consumer also prefetches one message for each of its 16 threads.
    assertThat(paused.waiting())
        .isLessThanOrEqualTo(paused.prefetch() + 16 + broker.largestAckBatch());
    assertThat(handlers.started()).isZero();
    consumer.resume();
    waitUntil(() -> consumer.status().acknowledged() == 500);
    assertAllAcknowledged(consumer);
  }

  @Test
  void prefetch_isLimited_andOtherConsumersReceiveTheRest() throws Exception {
    int concurrency = 4;
    int prefetch = 10;
    fixture.publish("m", 300);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer blocked =
        fixture.consumer(
            settings ->
                settings
                    .withConcurrency(concurrency)
                    .withPrefetchPolicy(PrefetchPolicy.fixed(prefetch)));
    blocked.handle(
        handlers.record(
            delivery -> {
              awaitOpen(release);
              return Settlement.ack();
            }));
    waitUntil(
        () -> handlers.running() == concurrency && blocked.status().waiting() >= prefetch / 2);

    Consumer other = fixture.consumer();
    other.handle(handlers.record(delivery -> Settlement.ack()));

    int unavailable = concurrency + prefetch + broker.largestAckBatch();
    waitUntil(() -> other.status().acknowledged() >= 300 - unavailable);
    ConsumerStatus status = blocked.status();
    assertThat(status.inHandlers()).isEqualTo(concurrency);
    // Pulsar's client requests no more messages while half of the prefetched ones are waiting.
    assertThat(status.waiting()).isBetween(prefetch / 2, prefetch + broker.largestAckBatch());
    assertThat(status.prefetch()).isBetween(prefetch, prefetch + broker.largestAckBatch());
    release.countDown();
    waitUntil(() -> blocked.status().acknowledged() + other.status().acknowledged() == 300);
    handlers.assertHandledOnce(TestMessages.messages("m", 300));
    assertThat(blocked.drain(LIMIT)).isZero();
    blocked.close();
    assertAllAcknowledged(other);
  }

  @Test
  void consumerWithABlockedHandler_leavesTheBacklogToOthers() throws Exception {
    fixture.publish("m", 1_000);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer blocked = fixture.consumer(settings -> settings.withConcurrency(1));
    blocked.handle(
        handlers.record(
            delivery -> {
              awaitOpen(release);
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 1);
    Consumer other = fixture.consumer();
    other.handle(handlers.record(delivery -> Settlement.ack()));

    waitUntil(() -> other.status().acknowledged() >= 950);

    release.countDown();
    waitUntil(() -> blocked.status().acknowledged() + other.status().acknowledged() == 1_000);
    handlers.assertHandledOnce(TestMessages.messages("m", 1_000));
    assertThat(blocked.drain(LIMIT)).isZero();
    blocked.close();
    assertAllAcknowledged(other);
  }

  private static List<Message> largeMessages(int count, int bytes) {
    List<Message> messages = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      byte[] body = new byte[bytes];
      byte[] name = ("m-" + i + " ").getBytes(StandardCharsets.UTF_8);
      System.arraycopy(name, 0, body, 0, name.length);
      messages.add(Message.of(body));
    }
    return messages;
  }

  private static String textBeforeSpace(Delivery delivery) {
    String text = new String(delivery.message().payload(), 0, 10, StandardCharsets.UTF_8);
    return text.substring(0, text.indexOf(' '));
  }

  @Test
  void messagesInHandlers_stayWithinTheMemoryLimit() throws Exception {
    int size = 100_000;
    Set<String> handled = ConcurrentHashMap.newKeySet();
    Semaphore permits = new Semaphore(0);
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings
                    .withConcurrency(10)
                    .withPrefetchPolicy(
                        PrefetchPolicy.adaptive().withMaxBytes(3L * size + size / 2)));
    consumer.handle(
        delivery -> {
          assertThat(permits.tryAcquire(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
          handled.add(textBeforeSpace(delivery));
          return Settlement.ack();
        });

    fixture.publish(largeMessages(40, size));

    waitUntil(() -> consumer.status().inHandlers() == 3);
    waitUntil(() -> consumer.status().waiting() > 0);
    assertThat(consumer.status().inHandlers()).isEqualTo(3);
    assertThat(consumer.status().unsettledBytes()).isEqualTo(3L * size);
    permits.release(40);
    waitUntil(() -> consumer.status().acknowledged() == 40);
    assertThat(handled).hasSize(40);
    assertAllAcknowledged(consumer);
  }

  @Test
  void receive_returnsEachMessageOnce_onManyThreads() throws Exception {
    fixture.publish("m", 500);
    Queue<String> got = new ConcurrentLinkedQueue<>();
    PullConsumer consumer = fixture.pullConsumer(settings -> settings);
    List<Thread> threads = new ArrayList<>();
    Queue<Throwable> failures = new ConcurrentLinkedQueue<>();
    for (int t = 0; t < 4; t++) {
      Thread thread =
          new Thread(
              () -> {
                try {
                  while (got.size() < 500) {
                    Optional<Delivery> next = consumer.receive(Duration.ofMillis(200));
                    next.ifPresent(
                        delivery -> {
                          got.add(TestMessages.text(delivery));
                          if (delivery.ack() != SettleResult.SETTLED) {
                            throw new IllegalStateException(
                                "the message could not be acknowledged");
                          }
                        });
                  }
                } catch (InterruptedException | RuntimeException e) {
                  failures.add(e);
                }
              });
      thread.start();
      threads.add(thread);
    }
    for (Thread each : threads) {
      each.join(LIMIT.toMillis());
    }

    assertThat(failures).isEmpty();
    assertThat(got).containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 500));
    assertThat(consumer.status().acknowledged()).isEqualTo(500);
    assertThat(consumer.drain(LIMIT)).isZero();
    assertAllSettled(consumer.status());
    consumer.close();
    awaitUnacknowledged(0);
  }

  @Test
  void receive_waitsForAMessageOrTheTimeout() throws Exception {
    PullConsumer consumer = fixture.pullConsumer(settings -> settings);

    assertThat(consumer.receive(Duration.ZERO)).isEmpty();
    long began = System.nanoTime();
    assertThat(consumer.receive(Duration.ofMillis(300))).isEmpty();
    Duration waited = Duration.ofNanos(System.nanoTime() - began);

    assertThat(waited).isBetween(Duration.ofMillis(300), GRACE);
    CompletableFuture<Optional<Delivery>> next =
        CompletableFuture.supplyAsync(
            () -> {
              try {
                return consumer.receive(LIMIT);
              } catch (InterruptedException e) {
                throw new IllegalStateException(e);
              }
            });
    fixture.publish("m", 1);
    assertThat(next.get(LIMIT.toSeconds(), TimeUnit.SECONDS).map(Delivery::ack))
        .contains(SettleResult.SETTLED);
  }

  @Test
  void receive_throws_ifItsThreadIsInterrupted() {
    PullConsumer consumer = fixture.pullConsumer(settings -> settings);

    Thread.currentThread().interrupt();

    assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> consumer.receive(LIMIT));
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void receivedMessage_canBeRetriedAndRejected() throws Exception {
    fixture.publish("m", 2);
    PullConsumer consumer = fixture.pullConsumer(settings -> settings.withRetryDelays(DELAYS));
    int acknowledged = 0;
    while (acknowledged < 1) {
      Delivery next = consumer.receive(LIMIT).orElseThrow();
      if (TestMessages.text(next).equals("m-1")) {
        assertThat(next.reject("no")).isEqualTo(SettleResult.SETTLED);
      } else if (next.attempt() == 1) {
        assertThat(next.retry()).isEqualTo(SettleResult.SETTLED);
      } else {
        assertThat(next.attempt()).isEqualTo(2);
        assertThat(next.ack()).isEqualTo(SettleResult.SETTLED);
        acknowledged++;
      }
    }

    waitUntil(() -> consumer.status().rejected() == 1);
    assertThat(fixture.deadLetters()).hasSize(1);
    assertThat(consumer.drain(LIMIT)).isZero();
    assertAllSettled(consumer.status());
    consumer.close();
    awaitUnacknowledged(0);
  }

  @Test
  void closeOfAPullConsumer_doesNotWaitForAcknowledgements() throws Exception {
    fixture.publish("m", 10);
    PullConsumer consumer = fixture.pullConsumer(settings -> settings.withMaxUnsettled(2));
    Delivery first = consumer.receive(LIMIT).orElseThrow();
    Delivery second = consumer.receive(LIMIT).orElseThrow();
    assertThat(first.ack()).isEqualTo(SettleResult.SETTLED);
    CompletableFuture<Optional<Delivery>> waiting = new CompletableFuture<>();
    Delivery third = consumer.receive(LIMIT).orElseThrow();
    Thread waiter =
        new Thread(
            () -> {
              try {
                waiting.complete(consumer.receive(LIMIT));
              } catch (InterruptedException | RuntimeException e) {
                waiting.completeExceptionally(e);
              }
            });
    waiter.start();
    waitUntil(() -> waiter.getState() == Thread.State.TIMED_WAITING);

    long began = System.nanoTime();
    consumer.close();

    assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(GRACE);
    assertThat(waiting.get(LIMIT.toSeconds(), TimeUnit.SECONDS)).isEmpty();
    assertThat(second.ack()).isEqualTo(SettleResult.CHANNEL_LOST);
    assertThat(third.reject("no")).isEqualTo(SettleResult.CHANNEL_LOST);
    assertThatExceptionOfType(BrokerException.class)
        .isThrownBy(() -> consumer.receive(Duration.ZERO))
        .satisfies(e -> assertThat(e.kind()).isEqualTo(BrokerException.Kind.CLOSED));
    assertThat(consumer.status().channelLost()).isEqualTo(2);
    List<String> left = new ArrayList<>(TestMessages.texts("m", 10));
    left.remove(TestMessages.text(first));
    assertThat(consumeRemaining(9)).containsExactlyInAnyOrderElementsOf(left);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  void drainOfAPullConsumer_waitsForAcknowledgements() throws Exception {
    fixture.publish("m", 5);
    PullConsumer consumer = fixture.pullConsumer(settings -> settings.withMaxUnsettled(2));
    Delivery first = consumer.receive(LIMIT).orElseThrow();
    Delivery second = consumer.receive(LIMIT).orElseThrow();

    assertThat(consumer.drain(Duration.ofMillis(200))).isEqualTo(2);
    assertThat(first.ack()).isEqualTo(SettleResult.SETTLED);
    assertThat(consumer.drain(Duration.ofMillis(200))).isEqualTo(1);
    assertThat(second.ack()).isEqualTo(SettleResult.SETTLED);
    assertThat(consumer.drain(LIMIT)).isZero();
    assertThat(consumer.receive(Duration.ZERO)).isEmpty();
    consumer.close();

    awaitUnacknowledged(3);
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  void drain_waitsForHandlers_andRequeuesWaitingMessages(Ordering ordering) throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(8, 60);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(settings -> settings.withOrdering(ordering).withConcurrency(4));
    consumer.handle(
        handlers.record(
            delivery -> {
              TimeUnit.MILLISECONDS.sleep(5);
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.returned() >= 40);

    long unsettled = consumer.drain(LIMIT);

    int begun = handlers.started();
    assertThat(unsettled).isZero();
    assertThat(handlers.running()).isZero();
    assertThat(consumer.status().state()).isEqualTo(State.DRAINING);
    assertAllSettled(consumer.status());
    assertThat(consumer.status().acknowledged()).isEqualTo(begun);
    consumer.close();
    awaitUnacknowledged(480 - begun);
    List<String> remaining = consumeRemaining(480 - begun);
    assertThat(handlers.started())
        .as("number of handler calls, which must not increase after drain()")
        .isEqualTo(begun);
    List<String> all = new ArrayList<>(handlers.texts());
    all.addAll(remaining);
    assertThat(all).containsExactlyInAnyOrderElementsOf(TestMessages.texts(messages));
    List<String> inOrder =
        messages.stream().map(each -> new String(each.payload(), StandardCharsets.UTF_8)).toList();
    if (ordering == Ordering.TOTAL && broker.redeliversInOrder()) {
      assertThat(all).containsExactlyElementsOf(inOrder);
    }
    // A consumer without ordering may requeue messages in any order.
    if (ordering != Ordering.NONE && broker.redeliversInOrder()) {
      assertThat(remaining)
          .as("order of the remaining messages")
          .containsExactlyElementsOf(
              inOrder.stream().filter(Set.copyOf(remaining)::contains).toList());
    }
  }

  @Test
  void drain_returnsTheUnacknowledgedCount_afterItsTimeout() throws Exception {
    fixture.publish("m", 20);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = fixture.consumer(settings -> settings.withConcurrency(3));
    consumer.handle(
        handlers.record(
            delivery -> {
              awaitOpen(release);
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 3);

    assertThat(consumer.drain(Duration.ZERO)).isEqualTo(3);
    long began = System.nanoTime();
    assertThat(consumer.drain(Duration.ofMillis(500))).isEqualTo(3);
    Duration took = Duration.ofNanos(System.nanoTime() - began);
    release.countDown();

    assertThat(took).isBetween(Duration.ofMillis(490), GRACE);
    assertThat(consumer.drain(LIMIT)).isZero();
    assertThat(handlers.started()).isEqualTo(3);
    consumer.close();
    awaitUnacknowledged(17);
  }

  @Test
  void drain_requeuesAMessageThatWaitsForItsRetry() throws Exception {
    fixture.publish("m", 3);
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings
                    .withOrdering(Ordering.TOTAL)
                    .withRetryDelays(List.of(Duration.ofHours(1))));
    consumer.handle(delivery -> Settlement.retry());
    waitUntil(() -> consumer.status().retriedLocally() == 1);

    assertThat(consumer.drain(LIMIT)).isZero();

    assertAllSettled(consumer.status());
    consumer.close();
    assertThat(consumeRemaining(3)).containsExactly("m-0", "m-1", "m-2");
  }

  @Test
  void drainCalledByAHandler_doesNotWaitForThatHandler() throws Exception {
    fixture.publish("m", 10);
    CompletableFuture<Long> unsettled = new CompletableFuture<>();
    Consumer consumer = fixture.consumer(settings -> settings.withConcurrency(1));
    consumer.handle(
        delivery -> {
          unsettled.complete(consumer.drain(LIMIT));
          return Settlement.ack();
        });

    assertThat(unsettled.get(LIMIT.toSeconds() / 2, TimeUnit.SECONDS)).isEqualTo(1);

    assertThat(consumer.drain(LIMIT)).isZero();
    consumer.close();
    awaitUnacknowledged(9);
  }

  @Test
  void close_doesNotWaitForeverForABlockedHandler() throws Exception {
    fixture.publish("m", 50);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    AtomicBoolean interrupted = new AtomicBoolean();
    Duration timeout = Duration.ofSeconds(1);
    Consumer consumer =
        fixture.consumer(settings -> settings.withConcurrency(2).withCloseTimeout(timeout));
    consumer.handle(
        handlers.record(
            delivery -> {
              try {
                awaitOpen(release);
              } catch (InterruptedException e) {
                interrupted.set(true);
              }
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 2);

    long began = System.nanoTime();
    consumer.close();
    Duration took = Duration.ofNanos(System.nanoTime() - began);

    assertThat(took).isBetween(Duration.ofMillis(990), timeout.plus(GRACE));
    assertThat(consumer.status().state()).isEqualTo(State.CLOSED);
    assertThat(consumer.status().channelLost()).isEqualTo(2);
    assertAllSettled(consumer.status());
    awaitUnacknowledged(50);
    assertThat(consumeRemaining(50))
        .containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 50));
    assertThat(interrupted).isFalse();
    release.countDown();
    waitUntil(() -> handlers.returned() == 2);
    assertThat(consumer.status().acknowledged()).isZero();
    assertThat(handlers.started()).isEqualTo(2);
    consumer.close();
  }

  @Test
  void close_sendsAllAcknowledgements() throws Exception {
    fixture.publish("m", 500);
    Consumer consumer = fixture.consumer();
    consumer.handle(delivery -> Settlement.ack());
    waitUntil(() -> consumer.status().acknowledged() == 500);

    consumer.close();

    awaitUnacknowledged(0);
    assertAllSettled(consumer.status());
  }

  @Test
  void closeOfTheEngine_closesConsumersAndEndsThreads() throws Exception {
    fixture.publish("m", 100);
    Set<Thread> before = Thread.getAllStackTraces().keySet();
    Engine messaging = Engine.forTests(broker.connect(fixture.proxy));
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer = messaging.consumer(fixture.settings().withRetryDelays(DELAYS));
    consumer.handle(
        handlers.record(
            delivery ->
                switch (TestMessages.number(TestMessages.text(delivery))) {
                  case 7 -> Settlement.reject("bad");
                  case 8 -> delivery.attempt() == 1 ? Settlement.retry() : Settlement.ack();
                  default -> Settlement.ack();
                }));
    PullConsumer pull = messaging.pullConsumer(fixture.settings());
    waitUntil(
        () ->
            consumer.status().acknowledged()
                    + consumer.status().rejected()
                    + pull.status().waiting()
                == 100);

    messaging.close();

    assertThat(consumer.status().state()).isEqualTo(State.CLOSED);
    assertThat(pull.status().state()).isEqualTo(State.CLOSED);
    assertAllSettled(consumer.status());
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(newThreads(before))
                    .as("threads that still run after close()")
                    .isEmpty());
    ConsumerSettings settings = fixture.settings();
    assertThatExceptionOfType(BrokerException.class)
        .isThrownBy(() -> messaging.consumer(settings))
        .satisfies(e -> assertThat(e.kind()).isEqualTo(BrokerException.Kind.CLOSED));
    messaging.close();
  }

  /**
   * Returns the names of threads that are not in {@code before}. Ignores those of test libraries.
   */
  private static List<String> newThreads(Set<Thread> before) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.isAlive() && !before.contains(thread))
        .map(Thread::getName)
        .filter(
            name ->
                !name.startsWith("awaitility")
                    && !name.startsWith("ForkJoinPool.commonPool")
                    && !name.startsWith("CompletableFutureDelayScheduler")
                    && !name.startsWith("globalEventExecutor"))
        .toList();
  }

  @Test
  void statusAndLatency_showTheHandledMessages() throws Exception {
    fixture.publish("m", 40);
    Semaphore permits = new Semaphore(0);
    Consumer consumer =
        fixture.consumer(
            settings -> settings.withConcurrency(2).withPrefetchPolicy(PrefetchPolicy.fixed(8)));
    consumer.handle(
        delivery -> {
          assertThat(permits.tryAcquire(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
          return Settlement.ack();
        });

    waitUntil(() -> consumer.status().inHandlers() == 2 && consumer.status().waiting() >= 4);
    ConsumerStatus busy = consumer.status();
    assertThat(busy.state()).isEqualTo(State.RUNNING);
    assertThat(busy.polled()).isEqualTo(2);
    assertThat(busy.bufferedBytes()).isBetween(4L * 3, 40L * 4);
    assertThat(busy.unsettledBytes()).isBetween(2L * 3, 2L * 4);
    assertThat(busy.oldestUnsettled()).isPositive();
    assertThat(busy.generation()).isPositive();
    assertThat(busy.acknowledged()).isZero();
    permits.release(40);

    waitUntil(() -> consumer.status().acknowledged() == 40);
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> {
              LatencySnapshot latency = consumer.latency();
              assertThat(latency.stage("arrived-started"))
                  .hasValueSatisfying(stage -> assertThat(stage.count()).isEqualTo(40));
              assertThat(latency.stage("started-handled"))
                  .hasValueSatisfying(stage -> assertThat(stage.count()).isEqualTo(40));
            });
    waitUntil(() -> consumer.status().waiting() == 0);
    assertThat(consumer.status().reopened()).isZero();
    assertThat(consumer.status().lastLoss()).isEmpty();
    assertAllAcknowledged(consumer);
  }

  @Test
  void unsupportedSettings_areRefusedAtStart() {
    ConsumerSettings unsupported = ConsumerSettings.from(Address.exchange("x", "y")).withGroup("g");
    ConsumerSettings ofAnotherBroker = fixture.settings().withNative("settings of another broker");

    for (ConsumerSettings each : List.of(unsupported, ofAnotherBroker)) {
      assertThatExceptionOfType(BrokerException.class)
          .isThrownBy(() -> fixture.messaging.consumer(each))
          .satisfies(e -> assertThat(e.kind()).isEqualTo(BrokerException.Kind.INVALID));
    }
  }
}
