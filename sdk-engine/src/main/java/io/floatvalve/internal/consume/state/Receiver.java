package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.health.ConsumerSnapshot.NotStarted;

/**
 * Takes messages from the {@code MessageSelector} when it is woken: a {@code Dispatcher}, or the
 * {@code PullQueue} of a pull consumer.
 */
public interface Receiver {
  /** Checks for messages. Called by any thread when a message may be available. Never blocks. */
  void wake();

  /**
   * If the polling thread is in a slow handler, starts another polling thread. Called by the timer
   * every 50 ms.
   */
  default void replaceBusyPoller(long now) {}

  /** Returns how long a submitted task has been waiting for the executor. */
  default NotStarted notStarted(long now) {
    return NotStarted.NONE;
  }

  /** Returns whether slow callbacks of publish futures have recently delayed the handlers. */
  default boolean waitsForCallbacks(long now) {
    return false;
  }
}
