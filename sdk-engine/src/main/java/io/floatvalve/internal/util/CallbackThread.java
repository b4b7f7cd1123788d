package io.floatvalve.internal.util;

/**
 * Marks the threads that run the callbacks of publish futures, so that code can find out whether it
 * runs in such a callback. A consumer needs that if its handler returns the future of {@code
 * publishAsync}: when slow callbacks delay that future, the diagnosis must name them instead of the
 * handler.
 */
public interface CallbackThread {
  /**
   * Returns whether futures complete late because of their callbacks: this thread runs slow ones,
   * or all threads for quick ones have been busy for a while. Only this thread itself may call it.
   */
  boolean isBottleneck();

  /** Lets no flush wait for the running callback, until the result is run. */
  Runnable excludeFromFlush();

  /**
   * A callback that calls {@code flush} or {@code close} would wait for itself, or for a handler
   * that flushes. This method prevents that until the returned object is run.
   */
  static Runnable excludeCallerFromFlush() {
    return Thread.currentThread() instanceof CallbackThread own ? own.excludeFromFlush() : () -> {};
  }
}
