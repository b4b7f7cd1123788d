package io.floatvalve;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Wraps each publish and each call of a handler, for example for tracing or a logging context. */
public interface Interceptor {
  /**
   * Called for each message to publish. The implementation publishes it by calling {@code next}.
   */
  default CompletableFuture<PublishOutcome> publish(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    return next.apply(message);
  }

  /**
   * Called for each received message. The implementation runs the handler by calling {@code next}.
   *
   * <p>A batch has no single context. So with {@code startBatch}, {@code next} only adds the
   * message to the batch, and its stage completes when the message was handled. The batch handler
   * runs after this method has returned, and does not see what it has set on the thread. A pull
   * consumer has no handler, so this method is not called for its messages.
   */
  default CompletionStage<?> handle(
      String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) throws Exception {
    return next.call();
  }
}
