package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.state.InboundDelivery;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A message of a batch, behind its interceptors. {@code result} is the stage of their {@code next}.
 */
record BatchMember<T>(
    InboundDelivery received,
    DecodedDelivery<T> decoded,
    CompletableFuture<@Nullable Void> result) {
  /** Ends the stage of the interceptors for a message that the handler did not receive again. */
  static final class NotHandled extends Exception {
    private static final long serialVersionUID = 1;

    NotHandled() {
      super("the batch failed, and the message is handled later", null, false, false);
    }
  }
}
