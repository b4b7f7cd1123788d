package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.consume.FakeConsumeBroker.Sent;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests of {@code handlerTimeout} beside interceptors, and while the consumer closes. */
final class HandlerTimeoutTest extends ConsumerFixture {
  private final CountDownLatch endOfTest = new CountDownLatch(1);

  private interface Around {
    CompletionStage<?> handle(int id, Callable<CompletionStage<?>> next) throws Exception;
  }

  @AfterEach
  void releaseHandlers() {
    endOfTest.countDown();
  }

  private void intercept(Around around) {
    restartWith(
        MessagingSettings.DEFAULTS.plusInterceptor(
            new Interceptor() {
              @Override
              public CompletionStage<?> handle(
                  String source, Delivery<?> delivery, Callable<CompletionStage<?>> next)
                  throws Exception {
                return around.handle(id(delivery), next);
              }
            }));
  }

  private ConsumerBuilder<byte[]> timed() {
    return consumer().concurrency(1).handlerTimeout(Duration.ofMillis(300));
  }

  private void assertTimedOutOnce(int id) {
    assertThat(broker.copies())
        .filteredOn(sent -> sent.id() == id)
        .extracting(Sent::copy)
        .singleElement()
        .satisfies(
            copy -> {
              assertThat(copy.attempts()).isEqualTo(1);
              assertThat(copy.reason()).contains("TimeoutException");
            });
  }

  @Test
  void timeout_fails_althoughAnInterceptorHidesTheInterrupt() {
    intercept(
        (id, next) -> {
          try {
            return next.call();
          } catch (InterruptedException e) {
            return CompletableFuture.completedFuture(null);
          }
        });
    broker.publish(1);

    timed().start(delivery -> endOfTest.await());

    awaitAcked(1);
    assertTimedOutOnce(0);
  }

  /** Another thread calls the batch handler while the interceptor waits. */
  @Test
  void batchHandler_isInterrupted_whileAnInterceptorWaits() {
    intercept(
        (id, next) -> CompletableFuture.completedFuture(next.call().toCompletableFuture().join()));
    AtomicInteger running = new AtomicInteger();
    broker.publish(1);

    timed()
        .startBatch(
            2,
            Duration.ZERO,
            batch -> {
              running.incrementAndGet();
              try {
                endOfTest.await();
              } finally {
                running.decrementAndGet();
              }
            });

    awaitAcked(1);
    await().atMost(LIMIT).until(() -> running.get() == 0);
    assertTimedOutOnce(0);
  }

  @Test
  void close_waitsForASlowHandler_onlyUntilItsTimeout() {
    broker.publish(3);
    timed().prefetch(3).start(delivery -> endOfTest.await());
    await().atMost(LIMIT).until(() -> metric("received") > 0);

    assertThat(messaging.close(LIMIT)).isTrue();

    assertTimedOutOnce(0);
    assertThat(broker.acked()).contains(0);
    assertThat(broker.acked().size() + broker.backlog()).isEqualTo(3);
  }
}
