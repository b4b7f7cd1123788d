package io.floatvalve.internal.util;

/** A thread that runs the callbacks of publish futures. */
public interface CallbackThread {
  /** Returns whether callbacks limit the rate at which futures complete. Only for this thread. */
  boolean isBottleneck();
}
