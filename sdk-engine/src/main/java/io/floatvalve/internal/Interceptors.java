package io.floatvalve.internal;

import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Combines the application's interceptors into one, in which each wraps the next. */
final class Interceptors {
  private Interceptors() {}

  /**
   * Combines interceptors into one, or returns null if there are none. The first one is called
   * first.
   */
  static @Nullable Interceptor compose(List<Interceptor> all) {
    return all.stream().reduce(Pair::new).orElse(null);
  }

  private record Pair(Interceptor outer, Interceptor inner) implements Interceptor {
    @Override
    public Interceptor forEndpoint(Endpoint endpoint) {
      return new Pair(
          Objects.requireNonNullElse(outer.forEndpoint(endpoint), outer),
          Objects.requireNonNullElse(inner.forEndpoint(endpoint), inner));
    }

    @Override
    public CompletableFuture<PublishOutcome> publish(
        String destination,
        Message message,
        Function<Message, CompletableFuture<PublishOutcome>> next) {
      return outer.publish(destination, message, m -> inner.publish(destination, m, next));
    }

    @Override
    public CompletionStage<?> handle(
        String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) throws Exception {
      return outer.handle(source, delivery, () -> inner.handle(source, delivery, next));
    }
  }
}
