package io.floatvalve;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * An interceptor that tells the two steps of an outbox apart: the call that stores a message in a
 * transaction, and the relay that publishes it later, perhaps in another process.
 *
 * <p>Any other interceptor gets {@link #publish publish} once, during the call. So it sees the
 * context of the calling thread, and its changes are stored. Its {@code next} returns {@code
 * Confirmed} at once, although the transaction may still roll back. Implement this interface if you
 * need the broker's outcome, and let {@link #forEndpoint forEndpoint} return such an object too.
 *
 * @since 0.11.0
 */
public interface OutboxInterceptor extends Interceptor {
  /** Called on the thread that gives a message to an outbox. Returns the message to store. */
  Message store(String destination, Message message);

  /**
   * Called on a thread of the relay, for each attempt to publish a stored message. It must not
   * change the key, the ID or the payload, because the order and the inbox depend on them. By
   * default, it calls {@link #publish publish}.
   */
  default CompletableFuture<PublishOutcome> relay(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    return publish(destination, message, next);
  }
}
