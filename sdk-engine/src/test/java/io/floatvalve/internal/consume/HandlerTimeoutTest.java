package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.consume.FakeConsumeBroker.Sent;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

  /** A read from a socket ignores the interrupt in the same way. */
  private static void awaitUninterruptibly(CountDownLatch latch) {
    while (latch.getCount() > 0) {
      try {
        latch.await();
      } catch (InterruptedException e) {
        // The loop waits again.
      }
    }
  }

  private static boolean has(List<Delivery<byte[]>> batch, int id) {
    return batch.stream().anyMatch(each -> id(each) == id);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void slowInterceptorInABatch_usesAnAttemptOfItsMessage(boolean afterHandler) {
    AtomicInteger tries = new AtomicInteger();
    intercept(
        (id, next) -> {
          if (id != 1) {
            return next.call();
          }
          tries.incrementAndGet();
          if (afterHandler) {
            return next.call().thenCompose(unused -> new CompletableFuture<Void>());
          }
          endOfTest.await();
          return next.call();
        });
    broker.publish(3);

    timed().startBatch(3, Duration.ofSeconds(3), batch -> {});

    await().atMost(LIMIT).until(() -> broker.acked().size() == 3 || tries.get() > 5);
    assertThat(broker.acked()).containsExactlyInAnyOrder(0, 1, 2);
    assertTimedOutOnce(1);
  }

  @Test
  void abandonedBatch_acknowledgesNothingBeforeItsInterceptor() {
    CompletableFuture<Void> commit = new CompletableFuture<>();
    intercept((id, next) -> id == 0 ? next.call().thenCompose(unused -> commit) : next.call());
    broker.publish(2);
    timed()
        .prefetch(2)
        .startBatch(
            2,
            Duration.ofHours(1),
            batch -> {
              if (batch.size() > 1) {
                throw new IllegalStateException("caused by the test");
              }
              if (has(batch, 1)) {
                awaitUninterruptibly(endOfTest);
              }
            });

    await().atMost(LIMIT).until(() -> broker.acked().contains(1));

    assertThat(broker.acked()).as("the commit of message 0 can still fail").containsExactly(1);
  }

  @Test
  void stageOfAnAbandonedHandler_doesNotKeepItsPlace() {
    CountDownLatch release = new CountDownLatch(1);
    broker.publish(1);
    timed()
        .startNonBlocking(
            delivery -> {
              awaitUninterruptibly(release);
              return id(delivery) == 0
                  ? new CompletableFuture<>()
                  : CompletableFuture.completedFuture(null);
            });
    awaitAcked(1);

    release.countDown();
    broker.publish(1);

    awaitAcked(2);
    assertTimedOutOnce(0);
  }

  @Test
  void timeoutsThatBackOff_endTheSingleCallsOfABatch() {
    Queue<Integer> sizes = new ConcurrentLinkedQueue<>();
    broker.publish(10);

    timed()
        .prefetch(10)
        .backOffOn(TimeoutException.class)
        .startBatch(
            10,
            Duration.ofHours(1),
            batch -> {
              if (broker.copies().isEmpty()) {
                sizes.add(batch.size());
              }
              endOfTest.await();
            });

    await().atMost(LIMIT).until(() -> !broker.copies().isEmpty());
    assertThat(sizes).as("the calls before the consumer backs off").hasSizeLessThan(6);
  }
}
