package io.floatvalve.internal.spi.request;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Lets the handler of a request send its reply before the request is acknowledged. If the reply is
 * not stored, only the reply is sent again, and the handler does not run a second time.
 */
public interface ReplyingDelivery {
  /** What a handler has returned. */
  interface Reply {
    /** Returns the size of the payload in bytes. */
    int size();

    /**
     * Starts one attempt, the first one on the thread of the handler. This method never throws.
     *
     * @param mayLeave completes when what the handler has published has its outcomes. If it is
     *     false, the handler runs again, so the caller must get no reply
     * @return why another attempt is needed; null if the broker has accepted the reply, or nobody
     *     can receive it. The future fails if this reply can never be sent, and so does the attempt
     *     of the request
     */
    CompletableFuture<@Nullable String> send(CompletableFuture<Boolean> mayLeave);
  }

  /**
   * Sends a reply, as soon as all that the handler has published is confirmed. After its handler
   * has returned, the delivery waits in memory for the confirm, and for further attempts. It
   * occupies no handler meanwhile, and passes neither the interceptors nor the handler again. If
   * the delivery is already settled, this call waits for the confirm. So does a later call that
   * settles the delivery, and it has no effect if the reply fails.
   *
   * @return false if the reply is not confirmed, but the delivery was already settled
   */
  boolean reply(Reply reply);
}
