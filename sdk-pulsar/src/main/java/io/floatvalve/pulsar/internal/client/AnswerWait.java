package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.spi.BrokerException.Kind;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Waits for an operation of several requests, as long as the broker answers. Pulsar's client does
 * not show the single answers, so this class sends requests of its own through the same client.
 *
 * @param silence how long the broker may take for one answer
 * @param question sends one request that changes nothing
 */
public record AnswerWait(Duration silence, Supplier<CompletableFuture<?>> question) {
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** No operation needs this many answers, but a producer can wait for exclusive access. */
  private static final int MAX_ANSWERS = 12;

  <T> T await(CompletableFuture<T> operation)
      throws ExecutionException, TimeoutException, InterruptedException {
    long start = System.nanoTime();
    long pause = Math.min(PAUSE_NANOS, silence.toNanos() / 4);
    long limit = pause + silence.toNanos(); // counted from `start`
    while (true) {
      try {
        return operation.get(pause, TimeUnit.NANOSECONDS);
      } catch (TimeoutException e) {
        long left = limit - (System.nanoTime() - start);
        if (left <= 0) {
          throw e;
        }
        if (isAnswered(operation, left)) {
          long next = System.nanoTime() - start + pause + silence.toNanos();
          limit = Math.min(next, MAX_ANSWERS * silence.toNanos());
        }
      }
    }
  }

  /** Returns early if the operation ends. */
  private boolean isAnswered(CompletableFuture<?> operation, long nanos)
      throws ExecutionException, TimeoutException, InterruptedException {
    CompletableFuture<Boolean> answered = question.get().handle((r, failure) -> isAnswer(failure));
    CompletableFuture.anyOf(operation, answered).get(nanos, TimeUnit.NANOSECONDS);
    return answered.getNow(false);
  }

  private static boolean isAnswer(@Nullable Throwable failure) {
    Kind kind = failure == null ? null : Failures.openFailureKind(Failures.cause(failure));
    return kind == null || kind == Kind.NOT_FOUND || kind == Kind.REFUSED;
  }
}
