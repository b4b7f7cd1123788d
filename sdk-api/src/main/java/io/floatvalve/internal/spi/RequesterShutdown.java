package io.floatvalve.internal.spi;

/**
 * What a closing {@code Messaging} needs from a requester. Deadlines are values of {@link
 * System#nanoTime}.
 */
public interface RequesterShutdown {
  /**
   * Waits for the callbacks of received replies while they keep ending, at most until the deadline.
   */
  void drain(long deadline);

  /**
   * Waits for the earlier requests and their callbacks. If some are left at the deadline, it calls
   * {@link #failOpenRequests} and {@link #awaitCallbacks}.
   */
  void finish(long deadline);

  /** Fails the open requests, and accepts no further ones. */
  void failOpenRequests();

  /**
   * Waits for all callbacks until the deadline, and beyond it for as long as they keep ending.
   * Returns false if some have not ended.
   */
  boolean awaitCallbacks(long deadline);

  /** Returns whether the calling thread runs a callback of this requester. */
  boolean isInCallback();
}
