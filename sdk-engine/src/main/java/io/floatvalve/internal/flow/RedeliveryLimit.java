package io.floatvalve.internal.flow;

/**
 * Keeps a consumer from prefetching while it receives the messages that a consumer timeout or
 * several restarts have requeued. A quorum queue of RabbitMQ counts a delivery for every
 * unacknowledged message when a channel closes, even for one that has only waited, and drops or
 * dead-letters it at its delivery limit.
 *
 * <p>While this limit is active, only as many messages may be unacknowledged as the handlers can
 * take, plus those that have failed. For example, the next timeout of a consumer with 16 handlers
 * then affects 16 messages instead of 1,000. The caller ends the limit at the first message that is
 * neither a redelivery nor a retry. It does not use the limit for an ordered consumer, or with a
 * fixed prefetch.
 *
 * <p>Not thread-safe.
 */
public final class RedeliveryLimit {
  private int inHandlers; // 0 without a limit

  /** Starts to limit a consumer whose handlers take {@code inHandlers} messages at once. */
  public void start(int inHandlers) {
    this.inHandlers = inHandlers;
  }

  public void end() {
    inHandlers = 0;
  }

  public boolean isActive() {
    return inHandlers > 0;
  }

  /** Records that the application waits for a message beside those that it holds. */
  public void wantsMoreThan(int held) {
    inHandlers = Math.max(inHandlers, held + 1);
  }

  /** Returns how many messages may be unacknowledged. Failed ones must not block the others. */
  public int unacknowledged(int failed) {
    return isActive() ? inHandlers + failed : Integer.MAX_VALUE;
  }
}
