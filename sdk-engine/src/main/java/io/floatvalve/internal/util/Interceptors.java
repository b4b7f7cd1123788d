package io.floatvalve.internal.util;

import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.OutboxInterceptor;
import io.floatvalve.PublishOutcome;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Combines the application's interceptors into one, in which each wraps the next. */
public final class Interceptors {
  private Interceptors() {}

  /**
   * Combines interceptors into one, or returns null if there are none. The first one is called
   * first.
   */
  public static @Nullable Interceptor compose(List<Interceptor> all) {
    return all.stream().reduce(Pair::new).orElse(null);
  }

  /** Returns what runs when an outbox stores a message: see {@link OutboxInterceptor}. */
  public static @Nullable Interceptor forStoring(@Nullable Interceptor all) {
    return compose(
        parts(all)
            .map(each -> each instanceof OutboxInterceptor it ? new Storing(it) : each)
            .toList());
  }

  /** Returns what runs when the relay of an outbox publishes a message. */
  public static @Nullable Interceptor forRelaying(@Nullable Interceptor all) {
    return compose(
        parts(all)
            .filter(OutboxInterceptor.class::isInstance)
            .<Interceptor>map(each -> new Relaying((OutboxInterceptor) each))
            .toList());
  }

  private static Stream<Interceptor> parts(@Nullable Interceptor all) {
    return all instanceof Pair pair
        ? Stream.concat(parts(pair.outer), parts(pair.inner))
        : Stream.ofNullable(all);
  }

  private record Storing(OutboxInterceptor target) implements Interceptor {
    @Override
    public CompletableFuture<PublishOutcome> publish(
        String destination,
        Message message,
        Function<Message, CompletableFuture<PublishOutcome>> next) {
      return next.apply(target.store(destination, message));
    }
  }

  private record Relaying(OutboxInterceptor target) implements Interceptor {
    @Override
    public CompletableFuture<PublishOutcome> publish(
        String destination,
        Message message,
        Function<Message, CompletableFuture<PublishOutcome>> next) {
      return target.relay(destination, message, next);
    }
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
