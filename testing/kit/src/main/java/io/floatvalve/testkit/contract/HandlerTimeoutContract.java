package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.Readings.findings;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** With {@code handlerTimeout}, a call that takes too long is a failed attempt. */
interface HandlerTimeoutContract {
  private static ConsumerBuilder<String> consumer(Fixture fixture) throws Exception {
    return fixture
        .consumer()
        .handlerTimeout(Duration.ofSeconds(1))
        .retryDelays(Duration.ofMillis(10))
        .maxAttempts(2);
  }

  private static boolean hasSlow(List<Delivery<String>> batch) {
    return batch.stream().anyMatch(each -> each.value().startsWith("slow"));
  }

  private static void awaitUninterruptibly(CountDownLatch latch) {
    while (latch.getCount() > 0) {
      try {
        latch.await();
      } catch (InterruptedException e) {
        // A read from a socket ignores the interrupt in the same way.
      }
    }
  }

  private static void assertOnlySlowIsDead(Fixture fixture, int attempts) throws Exception {
    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(
            letter -> {
              assertThat(TestMessages.text(letter.message())).isEqualTo("slow-0");
              assertThat(letter.attempts()).isEqualTo(attempts);
              assertThat(letter.reason()).contains("TimeoutException", "did not end within 1");
            });
  }

  @ParameterizedTest
  @EnumSource(names = "NON_BLOCKING", mode = EnumSource.Mode.EXCLUDE)
  default void slowHandler_isInterrupted_andOnlyItsMessageUsesAttempts(
      HandlerKind kind, Fixture fixture) throws Exception {
    fixture.publish("a", 3);
    fixture.publish("slow", 1);
    fixture.publish("b", 3);
    Database database = new Database();
    CountDownLatch never = fixture.latch();
    Queue<Integer> attempts = new ConcurrentLinkedQueue<>();

    MessageConsumer consumer =
        kind.start(
            consumer(fixture),
            batch -> {
              if (hasSlow(batch)) {
                never.await();
              }
              batch.forEach(each -> attempts.add(each.attempt()));
              database.insert(batch);
            });

    fixture.awaitDeadLettered(1);
    fixture.awaitAcknowledged(6);
    assertOnlySlowIsDead(fixture, 2);
    assertThat(attempts).hasSize(6).containsOnly(1);
    if (kind.keepsOrder()) {
      database.assertKeyOrder();
    }
    assertThat(fixture.events(Event.Type.HANDLER_SLOW)).isEmpty();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void stageThatDoesNotComplete_failsItsAttempt_andFreesItsPlace(Fixture fixture)
      throws Exception {
    fixture.publish("slow", 1);
    fixture.publish("a", 3);

    MessageConsumer consumer =
        consumer(fixture)
            .concurrency(1)
            .startNonBlocking(
                delivery ->
                    hasSlow(List.of(delivery))
                        ? new CompletableFuture<>()
                        : CompletableFuture.completedFuture(null));

    fixture.awaitDeadLettered(1);
    fixture.awaitAcknowledged(3);
    assertOnlySlowIsDead(fixture, 2);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "BATCH"})
  default void handlerThatDoesNotEnd_isReported_andItsLateResultIsIgnored(
      HandlerKind kind, Fixture fixture) throws Exception {
    fixture.publish("a", 3);
    fixture.publish("slow", 1);
    fixture.publish("b", 3);
    Database database = new Database();
    CountDownLatch release = fixture.latch();
    Queue<Boolean> lateAcks = new ConcurrentLinkedQueue<>();
    MessageConsumer consumer =
        kind.start(
            consumer(fixture).maxAttempts(1),
            batch -> {
              if (hasSlow(batch)) {
                awaitUninterruptibly(release);
                batch.forEach(each -> lateAcks.add(each.ack()));
              } else {
                database.insert(batch);
              }
            });

    fixture.awaitDeadLettered(1);
    fixture.awaitAcknowledged(6);
    eventually(() -> assertThat(findings(fixture.messaging())).contains("handler-not-ending"));
    release.countDown();

    fixture.waitUntil(() -> !findings(fixture.messaging()).contains("handler-not-ending"));
    assertThat(lateAcks).containsOnly(false);
    assertThat(database.rows).hasSize(6);
    assertOnlySlowIsDead(fixture, 1);
    assertThat(fixture.awaitAllSettled().acknowledged()).isEqualTo(6);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(names = {"BY_KEY", "KEYED_BATCH"})
  default void handlerThatDoesNotEnd_keepsItsKey(HandlerKind kind, Fixture fixture)
      throws Exception {
    fixture.publish("a", 3);
    Database database = new Database();
    CountDownLatch release = fixture.latch();
    AtomicBoolean first = new AtomicBoolean(true);
    MessageConsumer consumer =
        kind.start(
            consumer(fixture),
            batch -> {
              if (first.getAndSet(false)) {
                awaitUninterruptibly(release);
              } else {
                database.insert(batch);
              }
            });
    fixture.waitUntil(() -> !fixture.events(Event.Type.HANDLER_SLOW).isEmpty());

    fixture.publish("b", 3);

    fixture.awaitAcknowledged(3);
    assertThat(database.rows).containsExactly("b-0", "b-1", "b-2");
    release.countDown();
    fixture.awaitAcknowledged(6);
    assertThat(database.rows).endsWith("a-0", "a-1", "a-2");
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void timeoutThatBacksOff_usesNoAttempt(Fixture fixture) throws Exception {
    fixture.publish("slow", 1);
    CountDownLatch release = fixture.latch();

    MessageConsumer consumer =
        consumer(fixture)
            .maxAttempts(1)
            .backOffOn(TimeoutException.class)
            .start(
                delivery -> {
                  if (!delivery.redelivered()) {
                    awaitUninterruptibly(release);
                  }
                });

    fixture.awaitAcknowledged(1);
    release.countDown();
    assertThat(fixture.deadLetters()).isEmpty();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void handlerTimeout_isRefusedWhereItCannotWork(Fixture fixture) throws Exception {
    ConsumerBuilder<String> builder = consumer(fixture);

    assertThatThrownBy(builder::pull).hasMessageContaining("handlerTimeout needs a handler");
    assertThatThrownBy(() -> builder.handlerTimeout(Duration.ZERO))
        .hasMessageContaining("handlerTimeout");
  }
}
