package io.floatvalve.faults.books;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** The processes of the {@link Bank} in one episode. One thread at a time changes them. */
final class Instances implements AutoCloseable {
  private static final String CONFIRMED = " confirmed";

  private final List<Process> running = new CopyOnWriteArrayList<>();
  private final Map<String, Process> lastToPrint = new ConcurrentHashMap<>();
  private final ChildJvm bank;
  private final Path logs;
  private final Ledger ledger;
  private int started;

  Instances(Path logs, Ledger ledger, String... arguments) {
    this.logs = logs;
    this.ledger = ledger;
    bank =
        ChildJvm.of(Bank.class, arguments)
            .options("-Xmx128m", "-XX:+ExitOnOutOfMemoryError")
            .options("-XX:+UseSerialGC", "-XX:+DisplayVMOutputToStderr", "-XX:TieredStopAtLevel=1")
            .options("-Dorg.slf4j.simpleLogger.log.org.apache.pulsar=warn")
            .options("-Dorg.slf4j.simpleLogger.showDateTime=true")
            .options("-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS");
  }

  void start() throws IOException {
    Process process =
        bank.builder().redirectError(logs.resolve(++started + ".log").toFile()).start();
    running.add(process);
    new Thread(() -> count(process)).start();
  }

  private void count(Process process) {
    try {
      process
          .inputReader(UTF_8)
          .lines()
          .forEach(
              line -> {
                String[] fields = line.split(":", -1);
                lastToPrint.put(fields[0], process);
                ledger.count(fields[0], Integer.parseInt(fields[1]));
              });
    } catch (UncheckedIOException e) {
      // Killing a process closes its output.
    }
  }

  boolean haveStarted() {
    return ledger.total(Bank.STARTED) == started;
  }

  /** Returns whether the latest confirms for both queues came from instances that still run. */
  boolean relay() {
    return running.contains(lastToPrint.get(Bank.PAYMENTS + CONFIRMED))
        && running.contains(lastToPrint.get(Bank.RECEIPTS + CONFIRMED));
  }

  /** Returns the instance that relays the payments. */
  Process relaying() {
    return Objects.requireNonNull(lastToPrint.get(Bank.PAYMENTS + CONFIRMED));
  }

  Process get(int index) {
    return running.get(index);
  }

  void kill(Process process) {
    requireAlive(process);
    ChildProcesses.kill(process);
    running.remove(process);
  }

  void stop(List<Process> processes) throws IOException {
    for (Process each : processes) {
      requireAlive(each);
      each.getOutputStream().close();
    }
    for (Process each : processes) {
      ChildProcesses.awaitEnd(each);
      running.remove(each);
      if (each.exitValue() != 0) {
        ledger.violation("an instance has not stopped cleanly");
      }
    }
  }

  void stopAll() throws IOException {
    stop(running);
  }

  void tell(Bank.Command command) throws IOException {
    for (Process each : running) {
      requireAlive(each);
      each.outputWriter(UTF_8).append(command.name()).append('\n').flush();
    }
  }

  private static void requireAlive(Process process) {
    if (!process.isAlive()) {
      throw new IllegalStateException("an instance has ended with code " + process.exitValue());
    }
  }

  @Override
  public void close() {
    running.forEach(ChildProcesses::kill);
  }
}
