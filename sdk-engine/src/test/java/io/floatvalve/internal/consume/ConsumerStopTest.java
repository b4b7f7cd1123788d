package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** Tests of pausing and closing. */
final class ConsumerStopTest extends ConsumerFixture {
  @Test
  void pausedConsumer_handlesNothingUntilItIsResumed() {
    AtomicInteger calls = new AtomicInteger();
    MessageConsumer consumer = consumer().start(delivery -> calls.incrementAndGet());
    assertThat(consumer.pause(LIMIT)).isTrue();
    broker.publish(500);
    await().atMost(LIMIT).until(() -> metric("waiting") > 0);

    assertThat(messaging.explain()).contains(": paused");
    assertThat(calls).hasValue(0);
    consumer.resume();

    awaitAcked(500);
    assertThat(calls).hasValue(500);
    assertThat(broker.requeued()).isEmpty();
  }

  @Test
  void pausedConsumer_startsNoHandler_evenUnderLoad() {
    AtomicInteger calls = new AtomicInteger();
    broker.publish(1_000);
    MessageConsumer consumer =
        consumer()
            .concurrency(4)
            .start(
                delivery -> {
                  calls.incrementAndGet();
                });

    for (int i = 0; i < 200; i++) {
      assertThat(consumer.pause(LIMIT)).isTrue();
      int before = calls.get();
      broker.publish(20);
      LockSupport.parkNanos(1_000);
      assertThat(calls).hasValue(before);
      consumer.resume();
    }

    awaitAcked(5_000);
  }

  @Test
  void close_requeuesWaitingMessages_andWaitsForHandlers() throws Exception {
    CountDownLatch release = new CountDownLatch(1);

    consumer()
        .concurrency(2)
        .prefetch(50)
        .start(
            delivery -> {
              release.await();
            });
    broker.publish(100);
    await().atMost(LIMIT).until(() -> metric("handlers.busy") == 2);
    await().atMost(LIMIT).until(() -> metric("waiting") >= 40);

    CompletableFuture<Boolean> closed = closeInTheBackground();
    await().atMost(LIMIT).until(() -> broker.backlog() == 98);
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(messages("requeued")).isEqualTo(broker.requeued().size()).isPositive());
    assertThat(closed).isNotDone();
    release.countDown();
    assertThat(closed.get()).isTrue();

    assertThat(broker.acked()).containsExactlyInAnyOrder(0, 1);
    assertThat(broker.channel().flushed).isTrue();
  }

  @Test
  void close_returnsFalse_ifAcknowledgementsWereNotSent() {
    consumer().start(delivery -> {});
    broker.publish(10);
    awaitAcked(10);

    broker.channel().lostAcknowledgements = 3;

    assertThat(messaging.close(LIMIT)).isFalse();
  }

  @Test
  void close_returnsFalse_ifAcknowledgementsWereLostWithTheChannel() {
    consumer().start(delivery -> {});
    broker.publish(10);
    awaitAcked(10);
    broker.channel().lostAcknowledgements = 3;
    broker.refusal = new BrokerException(BrokerException.Kind.UNREACHABLE, "down", null);

    broker.channel().loseConnection();
    await().atMost(LIMIT).until(() -> metric("disconnected") == 1);

    assertThat(messaging.close(LIMIT)).isFalse();
  }

  @Test
  void close_requeuesAMessageWhoseDeadLetterIsRefused() {
    broker.copyFailure = "the dead letters are full";
    consumer().deadLetter("dead").start(delivery -> delivery.deadLetter("bad"));
    broker.publish(1);
    await().atMost(LIMIT).until(() -> !broker.copies().isEmpty());

    assertThat(messaging.close(LIMIT)).isTrue();

    assertThat(broker.acked()).isEmpty();
    assertThat(broker.backlog()).isOne();
  }

  @Test
  void close_requeuesMessagesOfABusyKey() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    consumer()
        .orderedBy(Message::key)
        .concurrency(2)
        .start(
            delivery -> {
              release.await();
            });
    broker.publish(10, 10, id -> "one");
    await().atMost(LIMIT).until(() -> heldBack() > 0);

    CompletableFuture<Boolean> closed = closeInTheBackground();
    await().atMost(LIMIT).until(() -> broker.backlog() == 9);
    assertThat(closed).isNotDone();
    release.countDown();
    assertThat(closed.get()).isTrue();

    assertThat(broker.acked()).containsExactly(0);
    assertThat(broker.backlog()).isEqualTo(9);
  }

  @Test
  void closeInAHandler_doesNotDeadlock() throws Exception {
    CountDownLatch closed = new CountDownLatch(1);
    CompletableFuture<MessageConsumer> consumer = new CompletableFuture<>();
    consumer.complete(
        consumer()
            .start(
                delivery -> {
                  consumer.get().close();
                  closed.countDown();
                }));

    broker.publish(1);

    assertThat(closed.await(15, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void close_returnsFalse_ifAHandlerIsStillRunning() {
    consumer().startNonBlocking(delivery -> new CompletableFuture<>());
    broker.publish(2);
    await().atMost(LIMIT).until(() -> metric("handlers.busy") == 2);

    assertThat(messaging.close(Duration.ofMillis(50))).isFalse();

    assertThat(broker.backlog()).isEqualTo(2);
  }

  private CompletableFuture<Boolean> closeInTheBackground() {
    return CompletableFuture.supplyAsync(() -> messaging.close(LIMIT));
  }
}
