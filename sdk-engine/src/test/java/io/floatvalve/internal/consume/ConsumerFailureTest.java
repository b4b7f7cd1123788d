package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Tests of retries and dead letters. */
final class ConsumerFailureTest extends ConsumerFixture {
  @Test
  void message_isRetried_ifTheFutureOfItsHandlerFails() {
    consumer()
        .startNonBlocking(
            delivery ->
                CompletableFuture.failedFuture(
                    new IllegalStateException("cannot handle this message")));

    broker.publish(1);

    awaitAcked(1);
    assertThat(broker.copies()).hasSize(1);
    assertThat(broker.copies().get(0).copy().reason()).contains("cannot handle this message");
  }

  @Test
  @SuppressWarnings("NullAway") // a handler must not return null
  void message_isRetried_ifItsHandlerReturnsNoStage_orAsksForIt() {
    consumer()
        .startNonBlocking(
            delivery ->
                id(delivery) == 0 ? null : CompletableFuture.completedFuture(delivery.retry()));

    broker.publish(2);

    awaitAcked(2);
    assertThat(broker.copies())
        .extracting(sent -> sent.copy().reason())
        .anySatisfy(reason -> assertThat(reason).contains("must return a stage"))
        .anySatisfy(reason -> assertThat(reason).contains("handler"));
  }

  @Test
  void failedMessage_isAcknowledged_afterItsCopyIsStored() {
    broker.copiesUnconfirmed = true;
    consumer()
        .retryDelays(Duration.ofSeconds(7))
        .start(
            delivery -> {
              throw new IllegalStateException("no stock");
            });

    broker.publish(1);

    await().atMost(LIMIT).until(() -> broker.copies().size() == 1);
    FakeConsumeBroker.Sent sent = broker.copies().get(0);
    assertThat(sent.copy().deadLetter()).isFalse();
    assertThat(sent.copy().attempts()).isEqualTo(1);
    assertThat(sent.copy().delay()).isEqualTo(Duration.ofSeconds(7));
    assertThat(sent.copy().reason()).contains("no stock");
    assertThat(broker.acked()).isEmpty();
    sent.done().done(null);
    awaitAcked(1);
  }

  @Test
  void unreadableMessages_areCountedOverAllChannels() {
    consumer().start(delivery -> {});
    broker.channel().unreadable = 3;
    assertThat(metric("unreadable")).isEqualTo(3);

    broker.channel().loseConnection();
    await().atMost(LIMIT).until(() -> metric("reconnects") == 1);
    broker.channel().unreadable = 2;

    assertThat(metric("unreadable")).isEqualTo(5);
  }

  @Test
  void message_isNotAcknowledgedUntilItsDeadLetterIsStored() {
    broker.copyFailure = "the dead letters are full";
    consumer().deadLetter("dead").start(delivery -> delivery.deadLetter("bad"));

    broker.publish(1);

    await().atMost(LIMIT).until(() -> broker.copies().size() >= 2);
    assertThat(broker.acked()).isEmpty();
    broker.copyFailure = null;
    awaitAcked(1);
    await().atMost(LIMIT).until(() -> messages("dead_lettered") == 1);
  }

  @Test
  void retry_waitsInTheClient_ifItsCopyKeepsFailing() {
    broker.copyFailure = "the connection for copies is lost";
    consumer()
        .start(
            delivery -> {
              if (delivery.attempt() == 1) {
                throw new IllegalStateException("caused by the test");
              }
            });

    broker.publish(1);

    awaitAcked(1);
    await().atMost(LIMIT).until(() -> messages("acknowledged") == 1);
  }

  @Test
  void failedMessages_waitInTheClient_ifTheBrokerCannotStoreThem() {
    broker.storesCopies = false;
    Map<Integer, Integer> attempts = new ConcurrentHashMap<>();
    consumer()
        .deadLetter("dead")
        .maxAttempts(3)
        .start(
            delivery -> {
              attempts.merge(id(delivery), 1, Integer::sum);
              if (id(delivery) == 0) {
                throw new IllegalStateException("caused by the test");
              }
            });

    broker.publish(21);

    awaitAcked(21);
    assertThat(attempts).containsEntry(0, 3).hasSize(21);
    assertThat(messages("retried")).isEqualTo(2);
    assertThat(broker.copies())
        .singleElement()
        .satisfies(sent -> assertThat(sent.copy().deadLetter()).isTrue());
    assertThat(events(Event.Type.DEAD_LETTERED)).hasSize(1);
  }

  @Test
  void errorInAHandler_isReported_andLaterMessagesAreHandled() {
    AtomicBoolean thrown = new AtomicBoolean();
    consumer()
        .concurrency(1)
        .start(
            delivery -> {
              if (thrown.compareAndSet(false, true)) {
                throw new StackOverflowError("deep");
              }
            });

    broker.publish(10);

    awaitAcked(10);
    assertThat(events(Event.Type.HANDLER_FAILED))
        .singleElement()
        .satisfies(event -> assertThat(event.cause()).isInstanceOf(StackOverflowError.class));
    assertThat(broker.copies()).hasSize(1);
  }
}
