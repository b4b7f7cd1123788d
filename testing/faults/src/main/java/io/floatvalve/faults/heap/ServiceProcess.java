package io.floatvalve.faults.heap;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs a {@link SmallService} on one CPU with 128 MB of heap, and records what it prints. */
final class ServiceProcess implements AutoCloseable {
  private final Ledger ledger;
  private final Process process;
  private final Thread reader;
  private volatile String lastOutput = "it printed no reason";

  ServiceProcess(Ledger ledger, String... arguments) throws IOException {
    this.ledger = ledger;
    String cpu = status("self", "Cpus_allowed_list");
    process =
        ChildJvm.of(SmallService.class, arguments)
            .options("-Xmx128m", "-XX:+ExitOnOutOfMemoryError")
            .options("-XX:MarkSweepAlwaysCompactCount=1") // or some garbage would count as live
            .options("-Dorg.slf4j.simpleLogger.defaultLogLevel=off")
            .builder("taskset", "--cpu-list", cpu)
            .redirectErrorStream(true)
            .start();
    reader = new Thread(() -> process.inputReader(UTF_8).lines().forEach(this::record));
    reader.start();
  }

  /** Returns the first number of a field in the status of a process. */
  private static String status(String pid, String field) throws IOException {
    return Files.readString(Path.of("/proc", pid, "status"))
        .replaceFirst("(?s).*" + field + ":\\s*(\\d+).*", "$1");
  }

  private void record(String line) {
    String[] fields = line.split(":", -1);
    switch (fields[0]) {
      case "handled" -> ledger.account("handled", Integer.parseInt(fields[1]));
      case "published" -> ledger.published(Integer.parseInt(fields[1]));
      case "outcome" -> ledger.outcome(Integer.parseInt(fields[1]), Kind.valueOf(fields[2]));
      case "figure" -> keepHighest(fields[2], Integer.parseInt(fields[1]));
      default -> {
        lastOutput = line;
        System.out.println("  service: " + line);
      }
    }
  }

  private void keepHighest(String figure, int value) {
    ledger.count(figure, value - ledger.total(figure));
  }

  boolean isAlive() {
    return process.isAlive();
  }

  /** Throws if the service ends within this time. */
  void survive(int seconds) throws IOException, InterruptedException {
    if (process.waitFor(seconds, TimeUnit.SECONDS)) {
      reader.join();
      throw new IllegalStateException(
          "the service has ended with code " + process.exitValue() + ": " + lastOutput);
    }
    keepHighest("MiB resident", Integer.parseInt(status("" + process.pid(), "VmHWM")) >> 10);
    keepHighest("connections", connections());
  }

  private int connections() throws IOException {
    Path folder = Path.of("/proc/" + process.pid());
    Set<String> open;
    try (Stream<Path> files = Files.list(folder.resolve("fd"))) {
      open = files.map(ServiceProcess::target).collect(Collectors.toSet());
    }
    int count = 0;
    for (Path table : List.of(folder.resolve("net/tcp"), folder.resolve("net/tcp6"))) {
      for (String row : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
        String inode = row.strip().split(" +", -1)[9];
        count += open.contains("socket:[" + inode + "]") ? 1 : 0;
      }
    }
    return count;
  }

  private static String target(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString();
    } catch (IOException closedMeanwhile) {
      return "";
    }
  }

  void enter(SmallService.Phase phase) throws IOException, InterruptedException {
    survive(0);
    process.outputWriter(UTF_8).append(phase.name()).append('\n').flush();
  }

  void stop() throws IOException, InterruptedException {
    survive(0);
    process.getOutputStream().close();
    if (!process.waitFor(2, TimeUnit.MINUTES) || process.exitValue() != 0) {
      throw new IllegalStateException("the service has not stopped cleanly");
    }
    reader.join();
  }

  @Override
  public void close() {
    ChildProcesses.kill(process);
  }
}
