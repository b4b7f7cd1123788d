package io.floatvalve.internal.spi;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Lets the handler of a request send its reply before the request is acknowledged. If the reply
 * fails, only the reply is sent again, and the handler does not run a second time.
 */
public interface ReplyingDelivery {
  /** What a handler has returned. */
  interface Reply {
    /** Returns the size of the payload in bytes. */
    int size();

    /**
     * Starts one attempt. Neither this method nor its future fails.
     *
     * @return why another attempt is needed; null if the broker has accepted the reply, or it can
     *     never be delivered
     */
    CompletableFuture<@Nullable String> send();

    /** Is called instead of {@link #send} if a message that the handler has published fails. */
    default void drop() {}
  }

  /**
   * Sends a reply, as soon as all that the handler has published is confirmed. After its handler
   * has returned, the delivery waits in memory for the confirm, and for further attempts. It
   * occupies no handler meanwhile, and passes neither the interceptors nor the handler again. If
   * the delivery is already settled, this call waits for the confirm. So does a later call that
   * settles the delivery, and it has no effect if the reply fails.
   *
   * @return false if further attempts are needed, but the delivery was already settled
   */
  boolean reply(Reply reply);
}
