package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Runs the service of a row once, in new JVMs, with new queues and a network of its own. */
final class Trial implements Closeable {
  private static final AtomicInteger TRIALS = new AtomicInteger();
  private static final int SIGTERM_MILLIS = 3_000;

  /** The default of Kubernetes. */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(30);

  private final Row row;
  private final Contender contender;
  private final Queues queues;
  private final Network network;
  private final Path log;
  private final Path journalFile;
  private final Journal journal;
  private final List<ServiceProcess> processes = new ArrayList<>();
  private final long logBytesBefore;
  private @Nullable ServiceProcess crashed;

  /** Starts all processes of the run in advance, and returns when they are ready to connect. */
  Trial(Row row, Contender contender, Broker broker, Release release, Path logs) throws Exception {
    this.row = row;
    this.contender = contender;
    int id = TRIALS.incrementAndGet();
    QueueNames names = new QueueNames("orders" + id);
    queues = new Queues(row, names, broker);
    network = new Network(row, broker);
    log =
        logs.resolve(
            (row.name + "-" + contender + "-" + id + ".log")
                .replaceAll("[/_]", "-")
                .toLowerCase(Locale.ROOT));
    journalFile = logs.resolve(id + ".journal");
    journal = new Journal(row, journalFile);
    while (processes.size() < row.processes()) {
      startProcess(names, release);
    }
    logBytesBefore = Files.size(log);
  }

  private void startProcess(QueueNames names, Release release) throws IOException {
    Address address = network.address();
    List<String> arguments =
        List.of(
            row.name,
            contender.name(),
            address.url(),
            Objects.requireNonNullElse(address.listener(), ""),
            names.prefix(),
            journalFile.toString(),
            String.valueOf(processes.size()));
    boolean released = contender == Contender.RELEASE;
    String classPath = released ? release.classPath() : System.getProperty("java.class.path");
    ServiceProcess process = new ServiceProcess(row, classPath, arguments, log);
    processes.add(process);
    Optional<Path> jar = process.read().map(Path::of);
    if (jar.isPresent() && jar.get().startsWith(release.folder()) != released) {
      throw new IllegalStateException(contender + " has loaded the wrong jar: " + jar.get());
    }
  }

  /** Lets the first process connect. */
  void open() {
    if (!processes.get(0).step()) {
      crashed = processes.get(0);
    }
  }

  /** Returns when the service has done its work and has closed, or has crashed. */
  void work() throws InterruptedException, ExecutionException {
    journal.startClock();
    for (int i = 0; i < processes.size() && crashed == null; i++) {
      ServiceProcess process = processes.get(i);
      if (!start(process, i) || !awaitEnd(process, i)) {
        crashed = process;
      }
    }
    network.awaitTrouble();
  }

  /** The trouble waits for the first start, which it would otherwise hit only by chance. */
  private boolean start(ServiceProcess process, int index) {
    if (index > 0) {
      boolean connected = process.step();
      return connected && process.step();
    }
    boolean started = process.step();
    network.start();
    return started;
  }

  /** Returns false after a crash. */
  private boolean awaitEnd(ServiceProcess process, int index) throws InterruptedException {
    if (index == 0 && row.has(Row.Trouble.SIGTERM)) {
      return terminate(process);
    }
    boolean survived = process.read().isPresent();
    if (survived && index < row.kills) {
      process.close();
      // No library can report an outcome after SIGKILL, so the next process publishes again.
      journal.replacePendingOutcomes(Journal.Outcome.NOT_PUBLISHED);
    }
    return survived;
  }

  private boolean terminate(ServiceProcess process) throws InterruptedException {
    Thread.sleep(SIGTERM_MILLIS);
    int signalled = journal.millis();
    boolean survived = process.terminate(GRACE_PERIOD);
    process.close();
    journal.keepHighest(Figure.LONGEST_CALL, (long) journal.millis() - signalled);
    journal.replacePendingOutcomes(Journal.Outcome.NEVER_REPORTED);
    return survived;
  }

  /** Reads what is left in the broker, and returns the figures. */
  Run result() throws Exception {
    if (crashed != null) {
      return new Run(contender, Map.of(Figure.CRASHES, 1L), !crashed.ranOutOfMemory(), log);
    }
    processes.forEach(ServiceProcess::close);
    network.close();
    MessageFigures messages = new MessageFigures(row, journal);
    queues.drainTo(messages);
    Map<Figure, Long> figures = messages.figures();
    for (Figure each :
        List.of(Figure.START, Figure.LONGEST_CALL, Figure.CPU, Figure.THREADS, Figure.HEAP)) {
      // A process that is killed in the middle of a call has not measured them all.
      if (journal.figure(each) > 0) {
        figures.put(each, journal.figure(each));
      }
    }
    figures.put(Figure.CRASHES, 0L);
    figures.put(Figure.CONNECTIONS, network.mostConnections());
    figures.put(Figure.LOG, Files.size(log) - logBytesBefore);
    return new Run(contender, figures, false, log);
  }

  @Override
  public void close() throws IOException {
    processes.forEach(ServiceProcess::close);
    network.close();
    queues.close();
    Files.delete(journalFile);
  }
}
