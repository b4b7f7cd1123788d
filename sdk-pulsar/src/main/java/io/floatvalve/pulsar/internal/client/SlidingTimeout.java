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
 * Waits for an operation of several requests, such as subscribing, with a timeout that starts again
 * whenever the broker responds. So a slow broker gets the time that it needs, and a dead one is
 * noticed early.
 *
 * <p>Pulsar's client does not show the single responses, so this class sends a request of its own
 * about once a second, through the same client. For example, with a {@code silence} of 10 s, the
 * wait ends 11 s after the last response, and after 120 s at the latest.
 *
 * <p>A subscription or a producer needs three to five responses.
 *
 * @param silence how long the broker may take for one response
 * @param probe sends one request that changes nothing
 */
public record SlidingTimeout(Duration silence, Supplier<CompletableFuture<?>> probe) {
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** No operation needs this many responses, but a producer can wait for exclusive access. */
  private static final int MAX_RESPONSES = 12;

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
        if (brokerResponds(operation, left)) {
          long next = System.nanoTime() - start + pause + silence.toNanos();
          limit = Math.min(next, MAX_RESPONSES * silence.toNanos());
        }
      }
    }
  }

  /** Returns early if the operation ends. */
  private boolean brokerResponds(CompletableFuture<?> operation, long nanos)
      throws ExecutionException, TimeoutException, InterruptedException {
    CompletableFuture<Boolean> responded = probe.get().handle((r, failure) -> isResponse(failure));
    CompletableFuture.anyOf(operation, responded).get(nanos, TimeUnit.NANOSECONDS);
    return responded.getNow(false);
  }

  private static boolean isResponse(@Nullable Throwable failure) {
    Kind kind = failure == null ? null : ClientErrors.openFailureKind(ClientErrors.cause(failure));
    return kind == null || kind == Kind.NOT_FOUND || kind == Kind.REFUSED;
  }
}
