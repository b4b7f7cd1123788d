package io.floatvalve.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stops the processes of one broker. It also writes their ids to a file, so that another JVM can
 * stop them if this JVM is killed. A process is identified by its id and its start time, since the
 * operating system reuses ids. Thread-safe.
 */
final class OwnedProcesses {
  private static final String SUFFIX = ".processes";

  private final Path file;
  private final Path folder;
  private final List<ProcessHandle> owned = new CopyOnWriteArrayList<>();
  private volatile @Nullable ProcessHandle mainProcess;

  OwnedProcesses(Path scratch, Path folder) throws IOException {
    Files.createDirectories(scratch);
    this.file = scratch.resolve(folder.getFileName() + SUFFIX);
    this.folder = folder;
    writeFile();
  }

  /** Adds a process of the broker. */
  void add(ProcessHandle process) {
    owned.add(process);
    writeFile();
  }

  /** Sets the main process. {@link #stop} stops it normally, and kills the others. */
  void setMain(ProcessHandle process) {
    mainProcess = process;
  }

  Stream<ProcessHandle> alive() {
    return owned.stream().filter(ProcessHandle::isAlive);
  }

  /**
   * Stops the main process normally, and waits for its end, but not longer than the limit. Then
   * kills all processes that still run.
   */
  void stop(Duration limit) {
    ProcessHandle first = mainProcess;
    if (first != null && first.isAlive()) {
      first.destroy();
      awaitEnd(first, limit);
    }
    kill();
  }

  /**
   * Kills all processes and their children, the main process first, and waits until they have
   * ended.
   */
  void kill() {
    ProcessHandle first = mainProcess;
    List<ProcessHandle> all = new ArrayList<>();
    if (first != null) {
      all.add(first);
    }
    owned.forEach(process -> process.descendants().forEach(all::add));
    all.addAll(owned);
    if (first != null) {
      // Its CPU time counts for the stage of ./check only if its parent sees it end.
      first.destroyForcibly();
      awaitEnd(first, Duration.ofSeconds(2));
    }
    all.forEach(ProcessHandle::destroyForcibly);
    all.forEach(process -> awaitEnd(process, Duration.ofSeconds(10)));
    owned.clear();
    mainProcess = null;
    writeFile();
  }

  /** Deletes the file with the process ids. Call {@link #kill} first. */
  void deleteFile() {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Kills brokers that a killed test JVM has left running, and deletes their folders. */
  static void killOrphans(Path scratch) {
    if (!Files.isDirectory(scratch)) {
      return;
    }
    try (Stream<Path> files = Files.list(scratch)) {
      for (Path file : files.filter(f -> f.toString().endsWith(SUFFIX)).toList()) {
        killOrphan(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void killOrphan(Path file) throws IOException {
    List<String> lines;
    try {
      lines = Files.readAllLines(file);
    } catch (IOException e) {
      return; // another JVM has just deleted the file
    }
    if (lines.size() < 2 || find(lines.get(0)).isPresent()) {
      return;
    }
    lines.stream()
        .skip(2)
        .map(OwnedProcesses::find)
        .flatMap(Optional::stream)
        .forEach(
            process -> {
              process.descendants().forEach(ProcessHandle::destroyForcibly);
              process.destroyForcibly();
              awaitEnd(process, Duration.ofSeconds(10));
            });
    Path folder = Path.of(lines.get(1));
    if (Files.isDirectory(folder)) {
      try (Stream<Path> content = Files.walk(folder)) {
        content.sorted(Comparator.reverseOrder()).forEach(f -> f.toFile().delete());
      }
    }
    Files.deleteIfExists(file);
  }

  private void writeFile() {
    List<String> lines = new ArrayList<>();
    lines.add(idAndStartTime(ProcessHandle.current()));
    lines.add(folder.toString());
    owned.forEach(process -> lines.add(idAndStartTime(process)));
    try {
      Path temporary = Files.createTempFile(file.getParent(), "processes", ".tmp");
      Files.write(temporary, lines);
      Files.move(
          temporary, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String idAndStartTime(ProcessHandle process) {
    return process.pid()
        + " "
        + process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
  }

  private static Optional<ProcessHandle> find(String idAndTime) {
    return ProcessHandle.of(Long.parseLong(idAndTime.substring(0, idAndTime.indexOf(' '))))
        .filter(process -> idAndStartTime(process).equals(idAndTime));
  }

  private static void awaitEnd(ProcessHandle process, Duration limit) {
    try {
      process.onExit().get(limit.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException e) {
      // After a timeout, stop() kills the process.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
