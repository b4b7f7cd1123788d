package io.floatvalve.rabbitmq;

import io.floatvalve.MessagingException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Thrown if a request has no usable reply. */
public final class RequestException extends MessagingException {
  private static final long serialVersionUID = 1;

  /** Why a request has no usable reply. */
  public enum Reason {
    /**
     * The request was never sent. It fails at once if it is invalid or the requester is closed, and
     * otherwise after the timeout.
     */
    NOT_SENT,
    /** The broker could not route the request to any queue. */
    RETURNED,
    /** A queue rejected (nacked) the request. Another queue of the exchange may have stored it. */
    NACKED,
    /**
     * No reply came within the timeout.
     *
     * <p>A reply that comes later is dropped.
     */
    TIMEOUT,
    /**
     * The reply queue was deleted, usually because its connection was lost or closed.
     *
     * <p>After a lost connection, new requests wait for the reconnect.
     */
    REPLY_QUEUE_LOST,
    /** The calling thread was interrupted while it waited for the reply. */
    INTERRUPTED,
    /** A reply came, and the codec could not decode it. */
    UNREADABLE_REPLY;

    private boolean mayBeHandled() {
      return this != NOT_SENT && this != RETURNED;
    }
  }

  private final Reason reason;

  /** Creates an exception whose message also says whether the request may have been handled. */
  public RequestException(Reason reason, String detail, @Nullable Throwable cause) {
    super(
        detail
            + (Objects.requireNonNull(reason, "reason").mayBeHandled()
                ? ". The request may have been handled, or may be handled later"
                : ". The request was not handled"),
        cause);
    this.reason = reason;
  }

  /** Returns why there is no usable reply. */
  public Reason reason() {
    return reason;
  }

  /**
   * Returns whether a handler may have run, or may still run. If not, a second request is safe.
   *
   * <p>It is false only for {@code NOT_SENT} and {@code RETURNED}.
   */
  public boolean mayBeHandled() {
    return reason.mayBeHandled();
  }
}
