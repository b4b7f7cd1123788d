package io.floatvalve.testkit;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Signals a child process, or waits for its end. {@link Process#onExit} is not safe for waiting: it
 * looks the process up by its ID, which may belong to another process once this one has ended.
 */
public final class ChildProcesses {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private ChildProcesses() {}

  /** Sends a signal such as {@code CONT}. Throws if the process does not exist. */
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

  /**
   * Sends SIGSTOP, and waits until all threads have stopped. Linux gives the signal to one thread,
   * and the others keep working until that one gets a core.
   */
  public static void suspend(long pid) {
    signal("STOP", pid);
    eventually().alias("process " + pid + " stops").until(() -> allThreadsStopped(pid));
  }

  private static boolean allThreadsStopped(long pid) throws IOException {
    if (!Files.isDirectory(Path.of("/proc/self/task"))) {
      return stateFromPs(pid).startsWith("T"); // macOS has no /proc
    }
    try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
      return threads.allMatch(ChildProcesses::isStopped);
    }
  }

  private static String stateFromPs(long pid) throws IOException {
    Process ps = new ProcessBuilder("ps", "-o", "state=", "-p", Long.toString(pid)).start();
    awaitEnd(ps);
    return new String(ps.getInputStream().readAllBytes(), ISO_8859_1).strip();
  }

  private static boolean isStopped(Path thread) {
    try {
      return Files.readString(thread.resolve("status"), ISO_8859_1).contains("\nState:\tT");
    } catch (IOException e) {
      return false; // The thread has just ended, and will be missing from the next list.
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
