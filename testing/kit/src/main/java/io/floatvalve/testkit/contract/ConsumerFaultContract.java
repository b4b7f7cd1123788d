package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.internal.consume.ConsumerStatus;
import io.floatvalve.internal.consume.ConsumerStatus.State;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.Delivery.SettleResult;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests of consumers while the broker or the network fails. Every adapter must pass them on its
 * real broker: no message is lost, only redelivered messages are handled twice, the promised order
 * is kept, no thread blocks for ever, and consuming continues.
 */
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class ConsumerFaultContract {
  private static final Duration LIMIT = Duration.ofSeconds(90);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);
  // Added to the expected durations, because a busy machine is slow.
  private static final Duration GRACE = Duration.ofSeconds(10);
  private static final int KEYS = 20;
  private static final int MESSAGES_PER_KEY = 250;

  private final BackgroundClose closing = new BackgroundClose(LIMIT);

  private ConsumerBrokerUnderTest broker;
  private ConsumerFixture fixture;

  /** Creates the tests. */
  protected ConsumerFaultContract() {}

  /** Returns a broker that the tests can kill. Called once. The broker is closed at the end. */
  protected abstract ConsumerBrokerUnderTest broker() throws Exception;

  @BeforeAll
  final void openBroker() throws Exception {
    broker = broker();
  }

  @AfterAll
  final void closeBroker() throws Exception {
    try {
      closing.awaitAllClosed();
    } finally {
      if (broker != null) {
        broker.close();
      }
    }
  }

  @BeforeEach
  final void openFixture() throws Exception {
    fixture = new ConsumerFixture(broker);
  }

  @AfterEach
  final void closeFixture() throws Exception {
    closing.closeNext(fixture::close);
  }

  private static void waitUntil(Callable<Boolean> condition) {
    await().atMost(LIMIT).until(condition);
  }

  private static void awaitOpen(CountDownLatch latch) throws InterruptedException {
    assertThat(latch.await(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
  }

  private interface Fault {
    void run() throws Exception;
  }

  private static Settlement ackSlowly(Delivery delivery) throws InterruptedException {
    TimeUnit.MICROSECONDS.sleep(
        2_000 + TestMessages.number(TestMessages.text(delivery)) % 3 * 1_000L);
    return Settlement.ack();
  }

  /**
   * Consumes thousands of messages while a fault happens. Checks that all are handled, in the
   * requested order, and that the consumer's counters are correct.
   */
  private ConsumerStatus consumeDuring(Ordering ordering, int keys, int messagesPerKey, Fault fault)
      throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(keys, messagesPerKey);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(settings -> settings.withOrdering(ordering).withConcurrency(8));
    CountDownLatch faultStarted = new CountDownLatch(1);
    consumer.handle(
        handlers.record(
            delivery -> {
              if (handlers.started() > messages.size() / 2) {
                // The second half of the messages is only handled after the fault has started.
                awaitOpen(faultStarted);
              }
              return ackSlowly(delivery);
            }));
    waitUntil(() -> handlers.returned() >= 300);

    faultStarted.countDown();
    fault.run();

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(handlers.distinctMessages())
                    .as("handled messages; status: %s", consumer.status())
                    .isEqualTo(messages.size()));
    assertThat(consumer.drain(LIMIT)).isZero();
    ConsumerStatus finalStatus = consumer.status();
    consumer.close();
    handlers.assertAllHandled(messages);
    handlers.assertRepeatedOnlyIfRedelivered();
    if (ordering != Ordering.NONE) {
      handlers.assertOneHandlerPerKey();
      if (broker.redeliversInOrder()) {
        handlers.assertKeyOrder();
      }
    }
    if (ordering == Ordering.TOTAL) {
      assertThat(handlers.maxRunning()).isEqualTo(1);
    }
    assertCountersMatch(handlers, finalStatus, messages.size());
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(fixture.unacknowledged())
                    .as("messages unacknowledged at the broker")
                    .isZero());
    return finalStatus;
  }

  /** Checks that the consumer has counted exactly one outcome for each call of a handler. */
  private static void assertCountersMatch(
      HandlerRecorder handlers, ConsumerStatus finalStatus, int messages) {
    assertThat(
            finalStatus.inHandlers()
                + finalStatus.waitingInEngine()
                + finalStatus.inFailureHandling())
        .as("unfinished messages; final status: %s", finalStatus)
        .isZero();
    assertThat(finalStatus.unsettledBytes())
        .as("unacknowledged bytes; final status: %s", finalStatus)
        .isZero();
    assertThat(finalStatus.acknowledged())
        .as("acknowledged messages; final status: %s", finalStatus)
        .isBetween((long) messages, (long) handlers.started());
    // Messages can be requeued before a handler gets them, so the sum can exceed the number of
    // calls.
    assertThat(finalStatus.acknowledged() + finalStatus.channelLost() + finalStatus.requeued())
        .as("outcomes of %s handler calls; final status: %s", handlers.started(), finalStatus)
        .isGreaterThanOrEqualTo(handlers.started());
    assertThat(handlers.repeatedCalls())
        .as("repeated handler calls; final status: %s", finalStatus)
        .isEqualTo(handlers.started() - messages)
        .isLessThan(messages);
    long ended =
        finalStatus.acknowledged()
            + finalStatus.retried()
            + finalStatus.rejected()
            + finalStatus.channelLost();
    assertThat(finalStatus.polled())
        .as("polled messages; final status: %s", finalStatus)
        .isBetween(ended, ended + finalStatus.requeued());
  }

  @Test
  @Tag("slow")
  void killedBroker_losesNoMessage_andKeepsTheOrderOfEachKey() throws Exception {
    consumeDuring(
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          broker.kill();
          broker.restart();
        });

    assertThat(fixture.events(Event.Type.CONNECTION_LOST)).isNotEmpty();
  }

  @ParameterizedTest
  @EnumSource(Cut.class)
  void repeatedConnectionLoss_keepsMessagesAndTheirOrder(Cut how) throws Exception {
    ConsumerStatus finalStatus =
        consumeDuring(
            Ordering.BY_KEY,
            KEYS,
            MESSAGES_PER_KEY,
            () -> {
              for (int cut = 1; cut <= 4; cut++) {
                long times = cut;
                waitUntil(() -> fixture.proxy.connections() > 0);
                assertThat(fixture.proxy.cut(how)).isPositive();
                waitUntil(
                    () ->
                        fixture.events(Event.Type.CONNECTION_LOST).size() >= times
                            && fixture.events(Event.Type.CONNECTED).size() > times);
              }
            });

    assertThat(finalStatus.lastLoss()).isNotEmpty();
  }

  @Test
  void connectionLoss_losesNoMessage() throws Exception {
    consumeDuring(
        Ordering.NONE,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.proxy.cut(Cut.RESET);
          waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
          fixture.proxy.cut(Cut.END);
        });
  }

  @Test
  @Tag("slow")
  void connectionLoss_keepsTheOrderOfAnOrderedConsumer() throws Exception {
    consumeDuring(
        Ordering.TOTAL,
        4,
        250,
        () -> {
          fixture.proxy.cut(Cut.RESET);
          waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
          fixture.proxy.cut(Cut.END);
        });
  }

  @ParameterizedTest
  @Tag("slow")
  @EnumSource(Direction.class)
  void stalledNetwork_isDetected_andNoMessageIsLost(Direction direction) throws Exception {
    consumeDuring(
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.proxy.stall(direction);
          waitUntil(() -> fixture.events(Event.Type.CONNECTION_LOST).size() > 0);
          fixture.proxy.unstall();
        });
  }

  @Test
  void consumer_reconnectsWhenTheBrokerIsReachableAgain() throws Exception {
    consumeDuring(
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.proxy.refuse();
          fixture.proxy.cut(Cut.RESET);
          waitUntil(() -> fixture.events(Event.Type.CONNECTION_LOST).size() > 0);
          TimeUnit.SECONDS.sleep(2); // the consumer tries to reconnect in the meantime
          fixture.proxy.accept();
        });
  }

  @ParameterizedTest
  @EnumSource(
      value = Ordering.class,
      names = {"NONE", "BY_KEY"})
  void ackAfterConnectionLoss_succeedsOrReturnsChannelLost(Ordering ordering) throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(8, 5);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Queue<String> channelLost = new ConcurrentLinkedQueue<>();
    Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
    Queue<String> handledFirst = new ConcurrentLinkedQueue<>();
    Consumer consumer =
        fixture.consumer(settings -> settings.withOrdering(ordering).withConcurrency(8));
    consumer.handle(
        handlers.record(
            delivery -> {
              if (handlers.started() <= 8) {
                handledFirst.add(TestMessages.text(delivery));
                awaitOpen(release);
              }
              switch (delivery.ack()) {
                case SETTLED -> acknowledged.add(TestMessages.text(delivery));
                case CHANNEL_LOST -> channelLost.add(TestMessages.text(delivery));
                case ALREADY_SETTLED ->
                    throw new IllegalStateException("the delivery was already settled");
              }
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 8);

    fixture.proxy.cut(Cut.RESET);
    waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
    release.countDown();

    waitUntil(() -> new HashSet<>(acknowledged).size() == 40);
    assertThat(consumer.drain(LIMIT)).isZero();
    handlers.assertRepeatedOnlyIfRedelivered();
    if (ordering == Ordering.BY_KEY) {
      handlers.assertOneHandlerPerKey();
      handlers.assertKeyOrder();
    }
    List<String> again = new ArrayList<>(acknowledged);
    new HashSet<>(acknowledged).forEach(again::remove);
    // The broker redelivers messages whose acknowledgement was lost with the connection.
    assertThat(again).as("messages acknowledged twice").isSubsetOf(handledFirst);
    for (String each : channelLost) {
      assertThat(handlers.calls(each)).as("deliveries of %s", each).hasSizeGreaterThan(1);
    }
    assertThat(consumer.status().acknowledged()).isEqualTo(acknowledged.size());
    consumer.close();
    await().atMost(LIMIT).untilAsserted(() -> assertThat(fixture.unacknowledged()).isZero());
  }

  @Test
  void connectionLoss_losesNoRetriesOrDeadLetters() throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(10, 40);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer =
        fixture.consumer(
            settings ->
                settings
                    .withMaxAttempts(3)
                    .withRetryDelays(List.of(Duration.ofMillis(100), Duration.ofMillis(300))));
    consumer.handle(
        handlers.record(
            delivery -> {
              TimeUnit.MILLISECONDS.sleep(5);
              int number = TestMessages.number(TestMessages.text(delivery));
              return switch (number % 4) {
                case 0 -> Settlement.reject("bad");
                case 1 -> Settlement.failed("always fails");
                case 2 -> delivery.attempt() < 2 ? Settlement.retry() : Settlement.ack();
                default -> Settlement.ack();
              };
            }));
    for (int cut = 1; cut <= 3; cut++) {
      int begun = 100 * cut;
      waitUntil(() -> handlers.started() >= begun);
      fixture.proxy.cut(cut % 2 == 0 ? Cut.END : Cut.RESET);
    }

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> {
              ConsumerStatus status = consumer.status();
              assertThat(status.acknowledged())
                  .as("acknowledged messages; status: %s", status)
                  .isGreaterThanOrEqualTo(200);
              assertThat(status.rejected())
                  .as("rejected messages; status: %s", status)
                  .isGreaterThanOrEqualTo(200);
              assertThat(status.inFailureHandling())
                  .as("messages in failure handling; status: %s", status)
                  .isZero();
              // Some messages can have two dead letters, since the broker redelivers after a
              // reconnect.
              List<Message> letters =
                  broker.deadLetters(fixture.deadLetters).stream()
                      .map(ConsumerBrokerUnderTest.DeadLetter::message)
                      .toList();
              assertThat(TestMessages.texts(letters)).hasSize(200);
            });
    assertThat(consumer.drain(LIMIT)).isZero();
    consumer.close();

    handlers.assertAllHandled(messages);
    Set<String> dead = new HashSet<>();
    for (ConsumerBrokerUnderTest.DeadLetter letter : fixture.deadLetters()) {
      String text = TestMessages.texts(List.of(letter.message())).iterator().next();
      dead.add(text);
      boolean bad = TestMessages.number(text) % 4 == 0;
      assertThat(letter.reason()).contains(bad ? "bad" : "always fails");
      assertThat(letter.attempts()).isEqualTo(bad ? 1 : 3);
    }
    assertThat(dead).hasSize(200);
    await().atMost(LIMIT).untilAsserted(() -> assertThat(fixture.unacknowledged()).isZero());
  }

  @Test
  void pausedConsumer_staysPausedAfterReconnect() throws Exception {
    List<Message> messages = TestMessages.messages("m", 500);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Consumer consumer = fixture.consumer();
    consumer.handle(handlers.record(ConsumerFaultContract::ackSlowly));
    waitUntil(() -> handlers.returned() >= 50);
    consumer.pause();
    waitUntil(() -> consumer.status().inHandlers() == 0);
    int begun = handlers.started();

    fixture.proxy.cut(Cut.RESET);
    waitUntil(
        () ->
            fixture.events(Event.Type.CONNECTED).size() >= 2
                && consumer.status().state() == State.PAUSED
                && consumer.status().waiting() > 0);

    assertThat(handlers.started()).isEqualTo(begun);
    consumer.resume();
    waitUntil(() -> handlers.distinctMessages() == 500);
    handlers.assertAllHandled(messages);
    handlers.assertRepeatedOnlyIfRedelivered();
    assertThat(consumer.drain(LIMIT)).isZero();
  }

  @Test
  void pullConsumer_continuesAfterConnectionLoss() throws Exception {
    fixture.publish("m", 30);
    PullConsumer consumer = fixture.pullConsumer(settings -> settings.withMaxUnsettled(5));
    List<Delivery> before = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      before.add(consumer.receive(LIMIT).orElseThrow());
    }

    fixture.proxy.cut(Cut.RESET);
    waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
    Set<String> handledFirst = new HashSet<>();
    Set<String> acknowledged = new HashSet<>();
    for (Delivery each : before) {
      handledFirst.add(TestMessages.text(each));
      SettleResult answer = each.ack();
      assertThat(answer).isIn(SettleResult.SETTLED, SettleResult.CHANNEL_LOST);
      if (answer == SettleResult.SETTLED) {
        assertThat(acknowledged.add(TestMessages.text(each))).isTrue();
      }
    }
    long deadline = System.nanoTime() + LIMIT.toNanos();
    while (acknowledged.size() < 30 && System.nanoTime() < deadline) {
      Optional<Delivery> next = consumer.receive(Duration.ofSeconds(5));
      if (next.isPresent() && next.get().ack() == SettleResult.SETTLED) {
        String text = TestMessages.text(next.get());
        // The broker redelivers messages whose acknowledgement was lost with the connection.
        assertThat(acknowledged.add(text) || handledFirst.contains(text))
            .as("first acknowledgement of %s, or redelivery after the lost connection", next.get())
            .isTrue();
      }
    }

    assertThat(acknowledged).hasSize(30);
    assertThat(consumer.drain(LIMIT)).isZero();
    consumer.close();
    await().atMost(LIMIT).untilAsserted(() -> assertThat(fixture.unacknowledged()).isZero());
  }

  /** Publishes 40 messages, and starts a consumer. Its four handlers wait for the latch. */
  private Consumer blockedConsumer(HandlerRecorder handlers, CountDownLatch release)
      throws Exception {
    fixture.publish("m", 40);
    Consumer consumer =
        fixture.consumer(settings -> settings.withConcurrency(4).withCloseTimeout(CLOSE_TIMEOUT));
    consumer.handle(
        handlers.record(
            delivery -> {
              awaitOpen(release);
              return Settlement.ack();
            }));
    waitUntil(() -> handlers.running() == 4);
    return consumer;
  }

  @ParameterizedTest
  @EnumSource(Direction.class)
  void close_returnsInTime_whileTheNetworkStalls(Direction direction) throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = blockedConsumer(handlers, release);
    fixture.proxy.stall(direction);

    long began = System.nanoTime();
    consumer.close();
    Duration took = Duration.ofNanos(System.nanoTime() - began);

    assertThat(took).isLessThan(CLOSE_TIMEOUT.plus(GRACE));
    assertThat(consumer.status().state()).isEqualTo(State.CLOSED);
    release.countDown();
    waitUntil(() -> handlers.returned() == 4);
    assertThat(consumer.status().acknowledged()).isZero();
    fixture.proxy.unstall();
    HandlerRecorder again = new HandlerRecorder();
    Consumer next = fixture.consumer();
    next.handle(again.record(delivery -> Settlement.ack()));
    waitUntil(() -> again.distinctMessages() == 40);
    assertThat(next.drain(LIMIT)).isZero();
  }

  @Test
  void close_returnsInTime_withoutAConnection() throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = blockedConsumer(handlers, release);
    fixture.proxy.refuse();
    fixture.proxy.cut(Cut.RESET);
    waitUntil(() -> consumer.status().state() == State.RECOVERING);

    long began = System.nanoTime();
    fixture.messaging.close();
    Duration took = Duration.ofNanos(System.nanoTime() - began);
    release.countDown();

    // The client library may need another 5 seconds to close its connections.
    assertThat(took).isLessThan(CLOSE_TIMEOUT.plusSeconds(5).plus(GRACE));
    assertThat(consumer.status().state()).isEqualTo(State.CLOSED);
    assertThat(consumer.status().inHandlers()).isZero();
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(fixture.unacknowledged())
                    .as("messages unacknowledged at the broker")
                    .isEqualTo(40));
  }

  @Test
  void drain_returnsInTime_withoutAConnection() throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = blockedConsumer(handlers, release);
    fixture.proxy.refuse();
    fixture.proxy.cut(Cut.RESET);
    waitUntil(() -> consumer.status().state() == State.RECOVERING);

    long began = System.nanoTime();
    CompletableFuture<Long> drained =
        CompletableFuture.supplyAsync(() -> consumer.drain(Duration.ofSeconds(2)));
    drained.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    Duration took = Duration.ofNanos(System.nanoTime() - began);
    release.countDown();

    assertThat(took).isLessThan(Duration.ofSeconds(2).plus(GRACE));
    waitUntil(() -> handlers.returned() == 4);
    assertThat(handlers.started()).isEqualTo(4);
  }
}
