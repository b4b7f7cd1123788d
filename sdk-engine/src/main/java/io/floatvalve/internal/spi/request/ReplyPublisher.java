package io.floatvalve.internal.spi.request;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The two halves of {@code publishAsync}, which each publisher of the engine offers. With them, a
 * reply takes its context on the thread of its handler, and leaves later.
 */
public interface ReplyPublisher {
  /** Passes a message through the interceptors, and then to {@code next}. */
  CompletableFuture<PublishOutcome> intercept(
      Message message, Function<Message, CompletableFuture<PublishOutcome>> next);

  /** Publishes a message that has passed the interceptors. */
  CompletableFuture<PublishOutcome> publishIntercepted(Message message);
}
