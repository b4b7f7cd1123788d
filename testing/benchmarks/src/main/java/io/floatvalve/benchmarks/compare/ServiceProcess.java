package io.floatvalve.benchmarks.compare;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A running {@link ServiceMain}. Its log goes to a file. */
final class ServiceProcess implements Closeable {
  /** The exit code of a JVM with {@code ExitOnOutOfMemoryError}. */
  private static final int OUT_OF_MEMORY = 3;

  private static final int ENDED_BY_SIGTERM = 143;

  private final Process process;
  private final Duration limit;

  ServiceProcess(Row row, String classPath, List<String> arguments, Path log) throws IOException {
    process =
        ChildJvm.of(ServiceMain.class)
            .arguments(arguments)
            .classPath(classPath)
            .options("-Xmx" + row.heapMegabytes + "m", "-XX:+ExitOnOutOfMemoryError")
            // In a run of seconds, the work of the optimising compiler would decide the times.
            .options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
            // By default, most full collections leave some garbage, which would count as live heap.
            .options("-XX:MarkSweepAlwaysCompactCount=1")
            .options("-XX:+DisplayVMOutputToStderr", "-Xlog:disable")
            .builder()
            .redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .start();
    limit = row.limit().plusMinutes(2);
  }

  /** Returns the next line, or nothing if the process has ended. A process that hangs is killed. */
  Optional<String> read() {
    CompletableFuture<Void> kill =
        CompletableFuture.runAsync(
            process::destroyForcibly,
            CompletableFuture.delayedExecutor(limit.toSeconds(), TimeUnit.SECONDS));
    try {
      return Optional.ofNullable(process.inputReader(UTF_8).readLine());
    } catch (IOException e) {
      return Optional.empty();
    } finally {
      kill.cancel(false);
    }
  }

  /** Lets the process take its next step, and waits for that. Returns false if it has ended. */
  boolean step() {
    try {
      process.outputWriter(UTF_8).append('\n').flush();
    } catch (IOException e) {
      return false;
    }
    return read().isPresent();
  }

  /** Sends SIGTERM, and waits for the grace period at most. Returns false after a crash. */
  boolean terminate(Duration grace) throws InterruptedException {
    process.toHandle().destroy(); // Process.destroy() would also close its input.
    return !process.waitFor(grace.toMillis(), TimeUnit.MILLISECONDS)
        || process.exitValue() == ENDED_BY_SIGTERM;
  }

  /** Waits for the end of the process. */
  boolean ranOutOfMemory() throws InterruptedException {
    return process.waitFor(limit.toSeconds(), TimeUnit.SECONDS)
        && process.exitValue() == OUT_OF_MEMORY;
  }

  @Override
  public void close() {
    ChildProcesses.kill(process);
  }
}
