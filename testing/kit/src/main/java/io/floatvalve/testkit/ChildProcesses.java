package io.floatvalve.testkit;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Waits for the end of a child process. {@link Process#onExit} is not safe for that: it looks the
 * process up by its ID, which may belong to another process once this one has ended.
 */
public final class ChildProcesses {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private ChildProcesses() {}

  /** Kills the process, and then acts like {@link #awaitEnd}. */
  public static void kill(Process process) {
    awaitEnd(process.destroyForcibly());
  }

  /**
   * Throws if the process still runs after two minutes. An interrupt ends the wait without an
   * exception, so that the caller can still stop its other processes.
   */
  public static void awaitEnd(Process process) {
    try {
      if (!process.waitFor(LIMIT.toSeconds(), TimeUnit.SECONDS)) {
        throw new IllegalStateException(
            "Process " + process.pid() + " still runs after " + LIMIT.toSeconds() + " s");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
