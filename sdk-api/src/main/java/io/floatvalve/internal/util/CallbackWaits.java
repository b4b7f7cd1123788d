package io.floatvalve.internal.util;

import java.util.Arrays;

/** When {@code close} stops waiting for callbacks and listeners of the application. */
public final class CallbackWaits {
  /**
   * If no callback ends for this long, the running ones are considered to hang. That leaves time to
   * connect to a database, and fits between the close timeout and the usual SIGKILL after 30 s.
   */
  public static final int SILENT_SECONDS = 3;

  private CallbackWaits() {}

  /** A thread in {@code System.exit} waits for the shutdown hooks, so none must wait for it. */
  public static boolean isExiting(Thread thread) {
    return Arrays.stream(thread.getStackTrace())
        .anyMatch(
            frame ->
                frame.getClassName().equals(Runtime.class.getName())
                    && frame.getMethodName().equals("exit"));
  }
}
