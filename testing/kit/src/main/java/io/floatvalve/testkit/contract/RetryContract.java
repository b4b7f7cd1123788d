package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.contract.BrokerUnderTest.DeadLetter;
import io.floatvalve.testkit.contract.HandlerRecorder.Call;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Failed messages are retried, and then moved to the dead letters. */
interface RetryContract {

  @Test
  default void asyncHandlerThatFailsOrReturnsNull_causesARetry(Fixture fixture) throws Exception {
    fixture.publish("m", 3);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture
            .consumer()
            .retryDelays(Duration.ofMillis(300))
            .startNonBlocking(
                delivery -> {
                  String text = handlers.recordStart(delivery);
                  handlers.recordReturn(text);
                  if (delivery.attempt() > 1) {
                    return CompletableFuture.completedFuture(null);
                  }
                  return switch (text) {
                    case "m-0" ->
                        CompletableFuture.failedFuture(
                            new IllegalStateException("planned failure of the future"));
                    case "m-1" -> null;
                    default -> throw new IllegalStateException("planned failure of the handler");
                  };
                });

    fixture.awaitAcknowledged(3);
    assertThat(handlers.calls())
        .extracting(Call::attempt)
        .containsExactlyInAnyOrder(1, 1, 1, 2, 2, 2);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  @AllBrokerVersions
  default void retry_isHandledAfterItsDelay(Ordering ordering, Fixture fixture) throws Exception {
    Duration delay = Duration.ofMillis(1_200);
    fixture.publish("m", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    AtomicLong settled = new AtomicLong();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .retryDelays(delay)
            .start(
                handlers.record(
                    delivery -> {
                      if (delivery.attempt() == 1) {
                        settled.set(System.nanoTime());
                        delivery.retryAfter(delay);
                      }
                    }));

    fixture.awaitAcknowledged(1);

    assertThat(handlers.calls()).extracting(Call::attempt).containsExactly(1, 2);
    Call second = handlers.calls().get(1);
    assertThat(second.redelivered()).isTrue();
    assertThat(Duration.ofNanos(second.startedNanos() - settled.get())).isBetween(delay, LIMIT);
    eventually(() -> assertThat(fixture.consumerMetrics().retried()).isEqualTo(1));
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void retryAfter_overridesTheConfiguredRetryDelay(Fixture fixture) throws Exception {
    Duration delay = Duration.ofMillis(1_200);
    fixture.publish("m", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    AtomicLong settled = new AtomicLong();
    MessageConsumer consumer =
        fixture
            .consumer()
            .retryDelays(Duration.ofMillis(100))
            .start(
                handlers.record(
                    delivery -> {
                      if (delivery.attempt() == 1) {
                        settled.set(System.nanoTime());
                        delivery.retryAfter(delay);
                      }
                    }));

    fixture.awaitAcknowledged(1);

    assertThat(handlers.calls()).extracting(Call::attempt).containsExactly(1, 2);
    assertThat(Duration.ofNanos(handlers.calls().get(1).startedNanos() - settled.get()))
        .isBetween(delay, LIMIT);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void retry_doesNotDelayOtherMessages(Fixture fixture) throws Exception {
    fixture.publish("m", 50);
    HandlerRecorder handlers = new HandlerRecorder();

    fixture
        .consumer()
        .concurrency(1)
        .retryDelays(BatchContract.NEVER)
        .start(
            handlers.record(
                delivery -> {
                  if (delivery.attempt() == 1 && delivery.value().equals("m-0")) {
                    delivery.retry();
                  }
                }));

    fixture.awaitAcknowledged(49);

    fixture.waitUntil(() -> fixture.consumerMetrics().retried() == 1);
    handlers.assertHandledOnce(TestMessages.messages("m", 50));
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  @AllBrokerVersions
  default void failingMessage_isRetriedAndThenDeadLettered(Ordering ordering, Fixture fixture)
      throws Exception {
    List<Message> messages = TestMessages.messages("body", 20);
    fixture.publish(messages);
    Duration[] delays = {Duration.ofMillis(300), Duration.ofMillis(700)};
    Instant begun = Instant.now();
    HandlerRecorder handlers = new HandlerRecorder();
    Map<Integer, Long> ended = new ConcurrentHashMap<>();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .maxAttempts(4)
            .retryDelays(delays)
            .start(
                handlers.record(
                    delivery -> {
                      if (!delivery.value().equals("body-7")) {
                        return;
                      }
                      ended.put(delivery.attempt(), System.nanoTime());
                      throw new IllegalStateException("poison message");
                    }));

    fixture.awaitAcknowledged(19);
    fixture.awaitDeadLettered(1);

    handlers.assertAllHandled(messages);
    List<Call> calls = handlers.calls("body-7");
    assertThat(calls).extracting(Call::attempt).containsExactly(1, 2, 3, 4);
    assertThat(handlers.started()).isEqualTo(23);
    for (int attempt = 1; attempt < 4; attempt++) {
      Duration waited =
          Duration.ofNanos(
              calls.get(attempt).startedNanos() - Objects.requireNonNull(ended.get(attempt)));
      Duration delay = delays[Math.min(attempt, delays.length) - 1];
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
    fixture.waitUntil(() -> !fixture.events(Event.Type.DEAD_LETTERED).isEmpty());
    assertThat(fixture.events(Event.Type.DEAD_LETTERED))
        .singleElement()
        .satisfies(
            event -> assertThat(event.text()).contains("poison", "4").doesNotContain("body-7"));
    assertThat(fixture.events(Event.Type.HANDLER_FAILED))
        .hasSize(3) // The fourth failure is reported by DEAD_LETTERED instead.
        .allSatisfy(event -> assertThat(event.cause()).isNotNull());
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(Ordering.class)
  default void rejectedMessage_isDeadLetteredWithTheReason(Ordering ordering, Fixture fixture)
      throws Exception {
    List<Message> messages = TestMessages.messages("m", 30);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .start(
                handlers.record(
                    delivery -> {
                      if (TestMessages.number(delivery.value()) % 3 == 0) {
                        delivery.deadLetter("a third: " + delivery.value());
                      }
                    }));

    fixture.awaitAcknowledged(20);
    fixture.awaitDeadLettered(10);

    handlers.assertHandledOnce(messages);
    eventually(() -> assertThat(fixture.events(Event.Type.DEAD_LETTERED)).hasSize(10));
    List<DeadLetter> letters = fixture.deadLetters();
    assertThat(letters)
        .hasSize(10)
        .allSatisfy(
            letter -> {
              String text = new String(letter.message().payload(), StandardCharsets.UTF_8);
              assertThat(letter.reason()).isEqualTo("a third: " + text);
              assertThat(letter.attempts()).isEqualTo(1);
            });
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  @AllBrokerVersions
  default void longReason_doesNotPreventTheDeadLetter(Fixture fixture) throws Exception {
    fixture.publish("m", 1);
    MessageConsumer consumer =
        fixture.consumer().start(delivery -> delivery.deadLetter("wörd ".repeat(60_000)));

    fixture.awaitDeadLettered(1);

    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(letter -> assertThat(letter.reason()).startsWith("wörd wörd "));
    assertThat(fixture.events())
        .extracting(Event::type)
        .isSubsetOf(Event.Type.CONNECTED, Event.Type.DEAD_LETTERED);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  /** The fixed prefetch lets all new messages arrive while the handlers are busy. */
  @ParameterizedTest
  @EnumSource(names = {"NONE", "BY_KEY"})
  default void slowRetries_getAllHandlers_butOnlyHalfWhileNewMessagesWait(
      Ordering ordering, Fixture fixture) throws Exception {
    CountDownLatch firstRetries = fixture.latch();
    CountDownLatch laterRetries = fixture.latch();
    AtomicInteger retries = new AtomicInteger();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .concurrency(4)
            .prefetch(200)
            .retryDelays(Duration.ofMillis(300))
            .start(
                delivery -> {
                  if (delivery.attempt() > 1) {
                    (retries.incrementAndGet() <= 4 ? firstRetries : laterRetries).await();
                  } else if (!delivery.value().startsWith("new")) {
                    throw new IllegalStateException("planned failure");
                  }
                });
    fixture.publish(TestMessages.alternatingKeys(12, 1));
    eventually(() -> assertThat(retries).hasValue(4));
    fixture.publish("new", 30);
    eventually(
        () -> {
          ConsumerMetrics metrics = fixture.consumerMetrics();
          int bufferedRetries = ordering == Ordering.NONE ? metrics.waitingRetries() : 0;
          assertThat(metrics.waiting() - bufferedRetries).isGreaterThanOrEqualTo(30);
        });

    firstRetries.countDown();

    fixture.awaitAcknowledged(4 + 30);
    eventually(() -> assertThat(retries).hasValue(8));
    laterRetries.countDown();
    fixture.awaitAcknowledged(12 + 30);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
