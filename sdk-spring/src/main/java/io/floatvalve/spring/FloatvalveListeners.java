package io.floatvalve.spring;

import java.util.Set;

/**
 * Starts and stops methods with {@link FloatvalveListener} while the application runs. The starter
 * has a bean of this type. A name is that of the queue or topic, unless the annotation sets one. An
 * unknown name throws {@link IllegalArgumentException}.
 */
public interface FloatvalveListeners {

  /** Returns the names of all listeners, also of those that do not run. */
  Set<String> names();

  /**
   * Starts the listeners with this name, unless they run. Throws if the broker rejects the
   * consumer, or while another method reads the same queue or subscription.
   */
  void start(String name);

  /**
   * Stops the listeners with this name, and waits up to 30 seconds for running calls. Their other
   * messages go back to the broker.
   */
  void stop(String name);

  /** Returns whether the listeners with this name were started, and not stopped since. */
  boolean isRunning(String name);
}
