package io.floatvalve.rabbitmq.internal.request;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.request.ReplyPublisher;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The message of one reply. It passes the interceptors once, on the thread of its handler, where
 * they find their context. It may leave later, and is sent again as they have left it.
 */
public final class ReplyMessage {
  private record Intercepted(String routingKey, Message message) {}

  private final Message original;
  private final CompletableFuture<Boolean> mayLeave;
  private volatile @Nullable Intercepted unconfirmed;

  /** {@code mayLeave} says whether what the handler has published is confirmed. */
  public ReplyMessage(Message original, CompletableFuture<Boolean> mayLeave) {
    this.original = original;
    this.mayLeave = mayLeave;
  }

  /** The value is null if the reply is confirmed. The future fails if it can never be sent. */
  public CompletableFuture<@Nullable ReplyFailure> publish(
      Publisher<byte[]> publisher, String routingKey) {
    try {
      return attempt((ReplyPublisher) publisher, routingKey).thenApply(ReplyFailure::of);
    } catch (Throwable e) { // from an interceptor
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<PublishOutcome> attempt(ReplyPublisher publisher, String routingKey) {
    Intercepted known = unconfirmed;
    if (known != null) {
      boolean sameKey = known.routingKey.equals(routingKey);
      return leave(publisher, sameKey ? known.message : withKey(known.message, routingKey));
    }
    Set<Message> passedOn =
        Collections.synchronizedSet(Collections.newSetFromMap(new IdentityHashMap<>(1)));
    return publisher
        .intercept(
            withKey(original, routingKey),
            message -> {
              passedOn.add(message);
              return leave(publisher, message);
            })
        .thenApply(
            outcome -> {
              // An interceptor can also reject a message itself, before it has encrypted it.
              if (outcome instanceof Unconfirmed failed && passedOn.contains(failed.message())) {
                unconfirmed = new Intercepted(routingKey, failed.message());
              }
              return outcome;
            });
  }

  private CompletableFuture<PublishOutcome> leave(ReplyPublisher publisher, Message message) {
    if (mayLeave.getNow(false)) {
      return publisher.publishIntercepted(message);
    }
    String detail = "a message that the handler has published was not confirmed";
    return mayLeave.thenCompose(
        confirmed ->
            confirmed
                ? publisher.publishIntercepted(message)
                : CompletableFuture.completedFuture(new NotSent(message, Reason.REFUSED, detail)));
  }

  private static Message withKey(Message message, String routingKey) {
    return routingKey.equals(message.routingKey())
        ? message
        : message.toBuilder().routingKey(routingKey).build();
  }
}
