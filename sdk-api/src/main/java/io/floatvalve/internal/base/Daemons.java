package io.floatvalve.internal.base;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/** Creates daemon threads, so that background work does not keep the JVM from exiting. */
public final class Daemons {
  private Daemons() {}

  /**
   * Returns a daemon thread that has not been started yet. It inherits no thread-locals, because it
   * goes on to work for others than the caller that happened to create it.
   */
  public static Thread named(String name, Runnable task) {
    return prepare(new Thread(null, task, name, 0, /* inheritThreadLocals= */ false));
  }

  /**
   * Makes a thread a daemon with the caller's context class loader. Since Java 19, a thread that
   * inherits no thread-locals would not inherit that either.
   */
  public static Thread prepare(Thread thread) {
    thread.setDaemon(true);
    thread.setContextClassLoader(Thread.currentThread().getContextClassLoader());
    return thread;
  }

  /**
   * Starts the JDK's thread behind {@code orTimeout} and {@code delayedExecutor} in the root thread
   * group. It never ends, and would otherwise join the group of the application, for whose threads
   * {@code mvn exec:java} waits 15 seconds.
   */
  public static void startTimerOfJdk() {
    CompletableFuture.runAsync(
            () ->
                CompletableFuture.delayedExecutor(0, TimeUnit.SECONDS, Runnable::run)
                    .execute(() -> {}),
            task -> new Thread(rootGroup(), task, "floatvalve-start", 0, false).start())
        .join();
  }

  private static ThreadGroup rootGroup() {
    ThreadGroup group = Thread.currentThread().getThreadGroup();
    while (group.getParent() != null) {
      group = group.getParent();
    }
    return group;
  }

  /** Returns a factory whose threads all have this name. */
  public static ThreadFactory factory(String name) {
    return task -> named(name, task);
  }
}
