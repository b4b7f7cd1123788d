package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.internal.MessagingSettings;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of interceptors around batch handlers, and with pull consumers. */
final class ConsumerInterceptorTest extends ConsumerFixture {
  private final Queue<Integer> handled = new ConcurrentLinkedQueue<>();

  private interface Around {
    CompletionStage<?> handle(int id, Callable<CompletionStage<?>> next) throws Exception;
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

  private void handleBatchOfFive(BatchHandler<byte[]> handler) {
    consumer()
        .concurrency(1)
        .startBatch(
            5,
            Duration.ofHours(1),
            batch -> {
              handler.handle(batch);
              batch.forEach(each -> handled.add(id(each)));
            });
    broker.publish(5);
    awaitAcked(5);
  }

  private static void failOnThree(List<Delivery<byte[]>> batch) {
    if (batch.stream().anyMatch(each -> id(each) == 3)) {
      throw new IllegalStateException("caused by the test");
    }
  }

  private void assertOnlyThreeWasRetried() {
    assertThat(handled).containsExactlyInAnyOrder(0, 1, 2, 4);
    assertThat(broker.copies()).extracting(FakeConsumeBroker.Sent::id).containsExactly(3);
  }

  @Test
  void interceptor_runsForEachMessage_onTheThreadOfTheBatchHandler() {
    Queue<String> calls = new ConcurrentLinkedQueue<>();
    Set<Thread> threads = ConcurrentHashMap.newKeySet();
    intercept(
        (id, next) -> {
          calls.add("m" + id);
          threads.add(Thread.currentThread());
          return next.call();
        });

    handleBatchOfFive(
        batch -> {
          calls.add("batch");
          threads.add(Thread.currentThread());
        });

    assertThat(calls).containsExactly("m0", "m1", "m2", "m3", "m4", "batch");
    assertThat(threads).hasSize(1);
  }

  @Test
  void stage_completesWithTheResultOfItsMessage() {
    Queue<String> results = new ConcurrentLinkedQueue<>();
    intercept(
        (id, next) ->
            next.call()
                .whenComplete(
                    (value, failure) ->
                        results.add(
                            id
                                + (failure != null
                                    ? " failed"
                                    : handled.contains(id) ? " handled" : " too early"))));

    handleBatchOfFive(ConsumerInterceptorTest::failOnThree);

    assertThat(results)
        .containsExactlyInAnyOrder("0 handled", "1 handled", "2 handled", "3 failed", "4 handled");
    assertOnlyThreeWasRetried();
  }

  @Test
  void skippedMessage_isAcknowledgedWithoutTheHandler() {
    intercept((id, next) -> id == 3 ? CompletableFuture.completedFuture("skipped") : next.call());

    handleBatchOfFive(batch -> {});

    assertThat(handled).containsExactly(0, 1, 2, 4);
    assertThat(broker.copies()).isEmpty();
  }

  @Test
  void handler_isNotCalled_ifAllMessagesAreSkipped() {
    AtomicInteger calls = new AtomicInteger();
    intercept((id, next) -> CompletableFuture.completedFuture("skipped"));

    handleBatchOfFive(batch -> calls.incrementAndGet());

    assertThat(messaging.pause(LIMIT)).isTrue();
    assertThat(calls).hasValue(0);
  }

  @Test
  void interceptorThatThrows_failsOnlyItsMessage() {
    intercept(
        (id, next) -> {
          if (id == 3) {
            throw new IllegalStateException("caused by the test");
          }
          return next.call();
        });

    handleBatchOfFive(batch -> {});

    assertOnlyThreeWasRetried();
  }

  @Test
  void next_mayBeCalledLaterOnAnotherThread() {
    intercept(
        (id, next) ->
            CompletableFuture.runAsync(
                    () -> {}, CompletableFuture.delayedExecutor(20L * id, TimeUnit.MILLISECONDS))
                .thenComposeAsync(unused -> call(next)));

    handleBatchOfFive(ConsumerInterceptorTest::failOnThree);

    assertOnlyThreeWasRetried();
  }

  private static CompletionStage<?> call(Callable<CompletionStage<?>> next) {
    try {
      return next.call();
    } catch (Exception e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void interceptor_mayWaitForItsStage(boolean derived) {
    intercept(
        (id, next) -> {
          CompletionStage<?> stage = derived ? next.call().thenRun(() -> {}) : next.call();
          stage.toCompletableFuture().join();
          return stage;
        });

    handleBatchOfFive(ConsumerInterceptorTest::failOnThree);

    assertOnlyThreeWasRetried();
  }

  @Test
  void pull_callsNoInterceptor() throws Exception {
    AtomicInteger calls = new AtomicInteger();
    intercept(
        (id, next) -> {
          calls.incrementAndGet();
          return next.call();
        });
    broker.publish(1);

    assertThat(next(consumer().pull()).ack()).isTrue();

    assertThat(calls).hasValue(0);
  }

  @Test
  void next_calledLate_keepsTheOrderOfAKey() {
    intercept(
        (id, next) ->
            CompletableFuture.runAsync(
                    () -> {},
                    CompletableFuture.delayedExecutor(50 - 10L * id, TimeUnit.MILLISECONDS))
                .thenComposeAsync(unused -> call(next)));
    broker.publish(5);

    consumer()
        .orderedBy(Message::key)
        .startBatch(
            5, Duration.ofMillis(50), batch -> batch.forEach(each -> handled.add(id(each))));

    awaitAcked(5);
    assertThat(handled).containsExactlyElementsOf(upTo(5));
  }

  @Test
  void interceptor_mayWaitThroughAnotherFuture() {
    intercept(
        (id, next) -> {
          CompletableFuture<?> stage = next.call().toCompletableFuture();
          CompletableFuture.allOf(stage).join();
          return stage;
        });

    handleBatchOfFive(ConsumerInterceptorTest::failOnThree);

    assertOnlyThreeWasRetried();
  }

  @Test
  void stageOfAMessageBehindAFailure_doesNotSucceed() {
    Queue<Integer> succeeded = new ConcurrentLinkedQueue<>();
    intercept((id, next) -> next.call().thenRun(() -> succeeded.add(id)));
    Duration never = Duration.ofHours(1);
    consumer()
        .orderedBy(Message::key)
        .retryDelays(never)
        .startBatch(5, never, ConsumerInterceptorTest::failOnThree);

    broker.publish(5);

    awaitAcked(3);
    assertThat(messaging.pause(LIMIT)).isTrue();
    assertThat(succeeded).containsExactly(0, 1, 2);
  }
}
