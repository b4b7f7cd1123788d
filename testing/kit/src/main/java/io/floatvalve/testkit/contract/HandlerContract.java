package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.testkit.CapturedLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How handlers are called, and how their messages are acknowledged. */
interface HandlerContract {

  @Test
  @AllBrokerVersions
  default void everyMessage_isHandledOnceAndAcknowledged(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.messages("m", 3_000);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer = fixture.consumer().start(handlers.record(delivery -> {}));

    fixture.publish(messages);

    fixture.awaitAcknowledged(3_000);
    handlers.assertHandledOnce(messages);
    assertThat(fixture.consumerMetrics().received()).isEqualTo(3_000);
    fixture.closeAndAssertAllAcknowledged(consumer);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  default void rateLimit_isNotExceeded_andNoMessageIsLost(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.messages("m", 300);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    long began = System.nanoTime();

    MessageConsumer consumer =
        fixture
            .consumer()
            .rateLimit(RateLimit.messagesPerSecond(200))
            .start(handlers.record(delivery -> {}));

    fixture.awaitAcknowledged(300);
    // At 200 messages per second, 300 messages take 1.5 s. The test accepts 1.4 s, because the
    // first few messages are not delayed.
    assertThat(System.nanoTime() - began).isGreaterThan(Duration.ofMillis(1_400).toNanos());
    handlers.assertHandledOnce(messages);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void executorOfTheApplication_runsTheHandlers(Fixture fixture) throws Exception {
    fixture.publish("m", 100);
    Set<String> threads = ConcurrentHashMap.newKeySet();
    ExecutorService executor =
        Executors.newFixedThreadPool(2, task -> new Thread(task, "given-executor"));
    try {
      MessageConsumer consumer =
          fixture
              .consumer()
              .executor(executor)
              .concurrency(8)
              .start(
                  delivery -> {
                    threads.add(Thread.currentThread().getName());
                  });

      fixture.awaitAcknowledged(100);
      fixture.closeAndAssertAllAcknowledged(consumer);

      assertThat(threads).containsExactly("given-executor");
      assertThat(executor.submit(() -> "still there").get()).isEqualTo("still there");
    } finally {
      executor.shutdownNow();
    }
  }

  @Test
  @AllBrokerVersions
  default void twoConsumers_shareTheMessages(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.messages("m", 1_000);
    HandlerRecorder one = new HandlerRecorder();
    HandlerRecorder other = new HandlerRecorder();
    MessageConsumer first = fixture.consumer().start(one.record(delivery -> {}));
    MessageConsumer second = fixture.consumer().start(other.record(delivery -> {}));

    fixture.publish(messages);

    fixture.awaitAcknowledged(1_000);
    List<String> all = new ArrayList<>(one.texts());
    all.addAll(other.texts());
    assertThat(all).containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 1_000));
    assertThat(one.started()).isPositive();
    assertThat(other.started()).isPositive();
    fixture.closeAndAssertAllAcknowledged(first, second);
  }

  @Test
  default void delivery_hasItsAttemptNumberAndTheNativeMessage(Fixture fixture) throws Exception {
    fixture.publish(List.of(Load.message("secret-0")));
    CompletableFuture<Delivery<String>> got = new CompletableFuture<>();
    fixture
        .consumer()
        .start(
            delivery -> {
              got.complete(delivery);
            });

    Delivery<String> delivery = got.get(LIMIT.toSeconds(), TimeUnit.SECONDS);

    assertThat(delivery.attempt()).isEqualTo(1);
    assertThat(delivery.redelivered()).isFalse();
    assertThat(delivery.message()).isSameAs(delivery.message());
    assertThat(delivery.unwrap(Object.class)).isNotNull();
    assertThatExceptionOfType(ClassCastException.class)
        .isThrownBy(() -> delivery.unwrap(StringBuilder.class));
    assertThat(delivery.toString()).doesNotContain("secret");
  }

  @Test
  default void handlerResult_isIgnored_ifTheHandlerHasAcknowledged(Fixture fixture)
      throws Exception {
    fixture.publish("m", 10);
    HandlerRecorder handlers = new HandlerRecorder();
    Queue<Boolean> answers = new ConcurrentLinkedQueue<>();
    MessageConsumer consumer =
        fixture
            .consumer()
            .start(
                handlers.record(
                    delivery -> {
                      answers.add(delivery.ack());
                      if (TestMessages.number(delivery.value()) % 2 == 0) {
                        throw new IllegalStateException("thrown after the acknowledgement");
                      }
                      delivery.deadLetter("called after the acknowledgement");
                    }));

    fixture.waitUntil(() -> handlers.returned() == 10);

    fixture.awaitAcknowledged(10);
    fixture.closeAndAssertAllAcknowledged(consumer);
    assertThat(answers).hasSize(10).containsOnly(true);
    assertThat(handlers.started()).isEqualTo(10);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "PLAIN, ack",
    "BY_KEY, retry",
    "ORDERED, retryAfter",
    "NON_BLOCKING, deadLetter",
    "BATCH, discard"
  })
  default void settlingAfterTheHandlerHasReturned_logsOneWarning(
      HandlerKind kind, String method, Fixture fixture) throws Exception {
    fixture.publish("m", 3);
    String name = "late-" + UUID.randomUUID();
    Queue<Delivery<String>> kept = new ConcurrentLinkedQueue<>();
    try (CapturedLog log = CapturedLog.start()) {
      MessageConsumer consumer = kind.start(fixture.consumer().name(name), kept::addAll);
      fixture.awaitAcknowledged(3);

      assertThat(kept).hasSize(3).noneMatch(delivery -> settle(delivery, method));

      assertThat(log.text().lines().filter(line -> line.contains(name)))
          .filteredOn(line -> line.contains("after the handler had returned"))
          .singleElement()
          .asString()
          .contains("WARN", method + "()", "startNonBlocking");
      fixture.closeAndAssertAllAcknowledged(consumer);
    }
    assertThat(fixture.deadLetters()).isEmpty();
  }

  private static boolean settle(Delivery<String> delivery, String method) {
    return switch (method) {
      case "ack" -> delivery.ack();
      case "retry" -> delivery.retry();
      case "retryAfter" -> delivery.retryAfter(Duration.ZERO);
      case "deadLetter" -> delivery.deadLetter("too late");
      default -> delivery.discard("too late");
    };
  }

  @Test
  default void repeatingTheHandlersOwnAcknowledgement_logsNoWarning(Fixture fixture)
      throws Exception {
    fixture.publish("m", 1);
    String name = "twice-" + UUID.randomUUID();
    Queue<Delivery<String>> kept = new ConcurrentLinkedQueue<>();
    try (CapturedLog log = CapturedLog.start()) {
      MessageConsumer consumer =
          fixture
              .consumer()
              .name(name)
              .start(
                  delivery -> {
                    kept.add(delivery);
                    delivery.ack();
                  });
      fixture.awaitAcknowledged(1);
      fixture.closeAndAssertAllAcknowledged(consumer);

      assertThat(kept.remove().ack()).isFalse();

      assertThat(log.text()).doesNotContain(name + "': ack()");
    }
  }

  @Test
  default void runningHandlers_areLimitedByTheConcurrency(Fixture fixture) throws Exception {
    fixture.publish("m", 100);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    MessageConsumer consumer =
        fixture.consumer().concurrency(5).start(handlers.record(delivery -> awaitOpen(release)));
    fixture.waitUntil(() -> handlers.running() == 5 && fixture.consumerMetrics().waiting() > 0);
    assertThat(fixture.consumerMetrics().inHandlers()).isEqualTo(5);
    release.countDown();

    fixture.awaitAcknowledged(100);

    assertThat(handlers.maxRunning()).isEqualTo(5);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void handlersCallbacksAndListeners_inheritNoThreadLocal(Fixture f) throws Exception {
    var tenant = new InheritableThreadLocal<String>();
    Map<String, Boolean> isClean = new ConcurrentHashMap<>();
    Consumer<String> record =
        place -> isClean.merge(place, tenant.get() == null, Boolean::logicalAnd);
    f.onEvent(event -> record.accept("event"));

    Waits.outcome(
        Waits.inBackground(
            () -> {
              Thread request = Thread.currentThread();
              tenant.set("of a web request");
              f.consumer()
                  .start(
                      delivery -> {
                        record.accept("handler");
                        delivery.deadLetter("causes an event");
                      });
              Publisher<byte[]> publisher = f.publisher().open();
              while (!isClean.containsKey(
                  "callback")) { // the caller runs it if the outcome is known
                publisher
                    .publishAsync(new byte[1])
                    .thenRun(
                        () -> {
                          if (Thread.currentThread() != request) {
                            record.accept("callback");
                          }
                        })
                    .get();
              }
              return request;
            }));

    f.waitUntil(() -> isClean.size() == 3);
    assertThat(isClean).doesNotContainValue(false);
  }
}
