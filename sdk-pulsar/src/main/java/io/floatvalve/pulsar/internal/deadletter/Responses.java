package io.floatvalve.pulsar.internal.deadletter;

import static io.floatvalve.internal.spi.DeadLetterReader.TIMEOUT;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waits for the broker's responses in one call, and words its failures. Used by one thread. */
final class Responses {
  private final String failurePrefix;
  private boolean failed;

  Responses(String failurePrefix) {
    this.failurePrefix = failurePrefix;
  }

  static <T> T await(CompletableFuture<T> request)
      throws ExecutionException, TimeoutException, InterruptedException {
    return request.get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Returns false after the timeout. For a confirm, without which a message would exist twice. */
  static boolean endsDespiteInterrupts(CompletableFuture<?> request) {
    return request.isDone()
        || request
            .handle((result, failure) -> true)
            .completeOnTimeout(false, TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .join();
  }

  <T> T awaitDespiteInterrupts(CompletableFuture<T> request) {
    if (!endsDespiteInterrupts(request)) {
      throw failure(new TimeoutException());
    }
    try {
      return request.get();
    } catch (ExecutionException | InterruptedException e) {
      throw failure(e);
    }
  }

  /** Returns the exception that ends the call. */
  BrokerException failure(Exception cause) {
    failed = true;
    return ClientErrors.toBrokerException(failurePrefix, TIMEOUT, cause);
  }

  boolean hasFailed() {
    return failed;
  }
}
