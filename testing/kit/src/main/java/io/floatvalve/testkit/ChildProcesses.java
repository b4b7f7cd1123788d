package io.floatvalve.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Signals a child process, or waits for its end. {@link Process#onExit} is not safe for waiting: it
 * looks the process up by its ID, which may belong to another process once this one has ended.
 */
public final class ChildProcesses {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private ChildProcesses() {}

  /** Sends a signal such as {@code STOP}. Throws if the process does not exist. */
  public static void signal(String name, long pid) {
    try {
      Process kill = new ProcessBuilder("/bin/sh", "-c", "kill -" + name + " " + pid).start();
      if (kill.waitFor() != 0) {
        throw new IllegalStateException("SIG" + name + " could not be sent to process " + pid);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while sending SIG" + name, e);
    }
  }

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
