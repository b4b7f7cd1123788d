package io.floatvalve.internal.consume.handle;

import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome.Unconfirmed;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Combines the stages of the application. The usual methods, such as {@code thenCompose}, call
 * {@code getMessage()} of an exception, which is code of the application and may throw.
 */
final class Stages {
  private Stages() {}

  /**
   * Returns a stage that ends like the one which {@code next} makes of the result of {@code first},
   * but has the value of {@code first}. The function must not throw.
   */
  static CompletionStage<?> then(
      CompletionStage<?> first,
      BiFunction<@Nullable Object, @Nullable Throwable, CompletionStage<?>> next) {
    CompletableFuture<@Nullable Object> both = new CompletableFuture<>();
    var unused =
        first.handle(
            (value, failure) -> {
              CompletionStage<?> second = next.apply(value, failure);
              return second.handle(
                  (last, problem) ->
                      problem == null ? both.complete(value) : complete(both, problem));
            });
    return both;
  }

  /**
   * Returns why the stage of a handler has failed, or null. The future of {@code publishAsync}
   * completes normally even if the message was not stored, and it may come from another thread.
   */
  static @Nullable Throwable failureOf(@Nullable Object value, @Nullable Throwable failure) {
    if (!(value instanceof Collection<?> several)) {
      return value instanceof Unconfirmed one ? new PublishException(List.of(one)) : failure;
    }
    List<Unconfirmed> unconfirmed = new ArrayList<>();
    try {
      for (Object each : several) {
        if (each instanceof Unconfirmed one) {
          unconfirmed.add(one);
        }
      }
    } catch (Throwable e) {
      // The collection is the application's own, such as a lazy list whose session has ended.
    }
    return unconfirmed.isEmpty() ? null : new PublishException(unconfirmed);
  }

  /** Throws the failure in the result of an ordered {@link HandlerCall#runBlocking}, if any. */
  static void throwIfFailed(CompletionStage<?> complete) throws Exception {
    if (complete != DeliveryHandler.DONE) {
      throw (Exception) complete.handle((value, failure) -> failure).toCompletableFuture().join();
    }
  }

  /** Completes a future, exceptionally if there is a failure. */
  static boolean complete(CompletableFuture<?> future, @Nullable Throwable failure) {
    return failure == null ? future.complete(null) : future.completeExceptionally(failure);
  }
}
