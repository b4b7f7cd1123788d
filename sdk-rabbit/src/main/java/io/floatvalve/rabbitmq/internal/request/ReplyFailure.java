package io.floatvalve.rabbitmq.internal.request;

import io.floatvalve.Message;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.Publisher;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Why the broker has not confirmed a reply.
 *
 * @param retryable whether a later attempt can succeed
 */
public record ReplyFailure(String reason, boolean retryable) {
  /** Publishes a reply. The future never fails, and its value is null if the reply is confirmed. */
  public static CompletableFuture<@Nullable ReplyFailure> ofPublishing(
      Publisher<byte[]> publisher, Message reply) {
    try {
      return publisher.publishAsync(reply).thenApply(ReplyFailure::of);
    } catch (Throwable e) { // from an interceptor
      return completed(Printable.describe(e), false);
    }
  }

  static CompletableFuture<@Nullable ReplyFailure> completed(String reason, boolean retryable) {
    return CompletableFuture.completedFuture(new ReplyFailure(reason, retryable));
  }

  private static @Nullable ReplyFailure of(PublishOutcome outcome) {
    if (!(outcome instanceof Unconfirmed failed)) {
      return null;
    }
    return new ReplyFailure(
        String.valueOf(new PublishException(List.of(failed)).getMessage()),
        failed.isRetryable()
            && !BrokerErrors.isTooLarge(failed.detail(), failed.message().payload().length));
  }
}
