package io.floatvalve.internal.consume.handle;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Combines the stages of the application. The usual methods, such as {@code thenCompose}, call
 * {@code getMessage()} of an exception, which is code of the application and may throw.
 */
final class Stages {
  private Stages() {}

  /**
   * Like {@code thenCompose}, but the result has the value of {@code first}. The function {@code
   * next} must not throw.
   */
  static CompletionStage<?> then(
      CompletionStage<?> first, Function<@Nullable Object, CompletionStage<?>> next) {
    CompletableFuture<@Nullable Object> both = new CompletableFuture<>();
    var unused =
        first.handle(
            (value, failure) -> {
              CompletionStage<?> second =
                  failure == null ? next.apply(value) : DeliveryHandler.DONE;
              return second == DeliveryHandler.DONE
                  ? end(both, value, failure)
                  : second.handle((last, problem) -> end(both, value, problem));
            });
    return both;
  }

  /** Completes a future, exceptionally if there is a failure. */
  static void complete(CompletableFuture<@Nullable Void> future, @Nullable Throwable failure) {
    boolean unused =
        failure == null ? future.complete(null) : future.completeExceptionally(failure);
  }

  private static boolean end(
      CompletableFuture<@Nullable Object> future,
      @Nullable Object value,
      @Nullable Throwable failure) {
    return failure == null ? future.complete(value) : future.completeExceptionally(failure);
  }
}
