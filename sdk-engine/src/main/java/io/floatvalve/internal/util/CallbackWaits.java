package io.floatvalve.internal.util;

import java.util.Arrays;

/** When {@code close} stops waiting for callbacks and listeners of the application. */
public final class CallbackWaits {
  /**
   * If no callback ends for this long, the running ones are considered to hang. That leaves time to
   * connect to a database, and fits between the close timeout and the usual SIGKILL after 30 s.
   */
  public static final int SILENT_SECONDS = 3;

  /** How often a waiting thread asks {@link #isExiting}. */
  public static final long EXIT_CHECK_NANOS = 250_000_000;

  private CallbackWaits() {}

  /**
   * A thread in {@code System.exit} waits for the shutdown hooks, so none must wait for it. Reading
   * a stack can pause the JVM, so the caller must hold no lock.
   */
  public static boolean isExiting(Thread thread) {
    return isShuttingDown()
        && Arrays.stream(thread.getStackTrace())
            .anyMatch(
                frame ->
                    frame.getClassName().equals(Runtime.class.getName())
                        && frame.getMethodName().equals("exit"));
  }

  /**
   * The JDK reveals a shutdown only by this exception. No hook is removed, because none runs yet.
   */
  private static boolean isShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(Thread.currentThread());
      return false;
    } catch (IllegalStateException | SecurityException e) {
      return true;
    }
  }
}
