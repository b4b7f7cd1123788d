package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.Eventually;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.awaitility.core.ConditionFactory;
import org.awaitility.core.ThrowingRunnable;

/** Waits that fail the test after {@link #LIMIT}. */
final class Waits {
  static final Duration LIMIT = Duration.ofSeconds(90);

  /** Added to expected durations, because a busy machine is slow. */
  static final Duration GRACE = Duration.ofSeconds(10);

  private Waits() {}

  static ConditionFactory polling() {
    return Eventually.eventually().atMost(LIMIT);
  }

  /** Repeats assertions until they pass. */
  static void eventually(ThrowingRunnable assertions) {
    polling().untilAsserted(assertions);
  }

  static void awaitOpen(CountDownLatch latch) throws InterruptedException {
    assertThat(latch.await(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
  }

  static <T> T outcome(Future<T> future) throws Exception {
    return future.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
  }

  static void awaitAll(List<CompletableFuture<PublishOutcome>> futures) throws Exception {
    outcome(CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new)));
  }

  static <T> Delivery<T> poll(PullConsumer<T> consumer) throws InterruptedException {
    return Objects.requireNonNull(consumer.poll(LIMIT), "no message has arrived");
  }

  /** Runs a call on a new thread. */
  static <T> Future<T> inBackground(Callable<T> call) {
    FutureTask<T> task = new FutureTask<>(call);
    new Thread(task, "contract-background").start();
    return task;
  }

  static Duration timeOf(Runnable call) {
    long began = System.nanoTime();
    call.run();
    return Duration.ofNanos(System.nanoTime() - began);
  }
}
