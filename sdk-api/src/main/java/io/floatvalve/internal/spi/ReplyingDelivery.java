package io.floatvalve.internal.spi;

import org.jspecify.annotations.Nullable;

/** A delivery that is acknowledged only when the reply of its handler is safe. */
public interface ReplyingDelivery {
  /** What a handler has returned. */
  interface Reply {
    /** Returns the size of the payload in bytes. */
    int size();

    /**
     * Makes one attempt, and waits for its outcome. Never throws.
     *
     * @return why another attempt is needed; null if the reply is safe or can never be delivered
     */
    @Nullable String send();
  }

  /**
   * Sends a reply. If that needs further attempts, the delivery waits for them in this process. It
   * then occupies no handler, and passes neither the interceptors nor the handler again.
   *
   * @return false if further attempts are needed, but the delivery was already settled
   */
  boolean reply(Reply reply);
}
