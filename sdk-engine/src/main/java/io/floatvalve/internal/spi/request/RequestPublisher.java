package io.floatvalve.internal.spi.request;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** What each publisher of the engine offers to a requester. */
public interface RequestPublisher<T> {
  /**
   * Like {@code publishAsync}, for a caller that waits for a reply next. Like that of {@code
   * publish}, it may write a single message to the socket itself, which saves a thread switch.
   */
  CompletableFuture<PublishOutcome> publishAwaited(T value, Consumer<Message.Builder> properties);
}
