package io.floatvalve.internal.spi.request;

/**
 * What a closing {@code Messaging} needs from a requester. Deadlines are values of {@link
 * System#nanoTime}.
 */
public interface RequesterShutdown {
  /**
   * Waits for the callbacks of received replies while they keep ending, at most until the deadline.
   */
  void drain(long deadline);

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
