package io.floatvalve.internal.flow;

/**
 * Limits a consumer to the messages that it can start, while it receives those that a consumer
 * timeout or several restarts have requeued. A quorum queue counts each requeue against a limit
 * that may be unknown, also for a message that has only waited. Not thread-safe.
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
