package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.state.InboundDelivery;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The application's handler in the one form that the {@link Dispatcher} calls, whether it is a
 * blocking, a non-blocking or a batch handler. It includes the decoding and the interceptors of a
 * {@link HandlerChain}.
 */
public interface DeliveryHandler {
  /** Means that the messages were handled before {@link #handle} returned. */
  CompletionStage<?> DONE = CompletableFuture.completedStage(null);

  /**
   * Handles one message, or one batch. Afterwards, the messages are acknowledged. If this method
   * throws an exception, they are retried.
   *
   * @return {@link #DONE}, or a stage that completes when the messages were handled
   */
  CompletionStage<?> handle(List<InboundDelivery> messages) throws Exception;
}
