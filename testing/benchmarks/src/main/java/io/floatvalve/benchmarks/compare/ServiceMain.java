package io.floatvalve.benchmarks.compare;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.CpuTime;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/**
 * One process of a service. It records its work in the {@link Journal}, and takes turns with its
 * {@link Trial}, one line at a time:
 *
 * <ol>
 *   <li>When it has loaded its classes, it prints where Floatvalve was loaded from.
 *   <li>After the next line, it connects, and prints a line.
 *   <li>After the next line, it starts its work, and prints a line.
 *   <li>It prints a line when it has closed, or is to be killed.
 * </ol>
 */
final class ServiceMain {
  /** Each sample needs a full garbage collection, so there are only a few. */
  private static final List<Integer> HEAP_SAMPLE_MILLIS = List.of(700, 2_500, 6_500, 20_000);

  private final BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
  private final CompletableFuture<Boolean> workEnded = new CompletableFuture<>();
  private final Row row;
  private final Contender contender;
  private final Address address;
  private final QueueNames names;
  private final Journal journal;
  private final int process;

  private ServiceMain(String[] args) throws IOException {
    row = Rows.named(args[0]);
    contender = Contender.valueOf(args[1]);
    address = new Address(args[2], args[3].isEmpty() ? null : args[3]);
    names = new QueueNames(args[4]);
    journal = new Journal(row, Path.of(args[5]));
    process = Integer.parseInt(args[6]);
  }

  /**
   * Takes the row, the contender, the broker's URL, its listener or "", the prefix of the queues,
   * the journal, and the number of this process in its run.
   */
  public static void main(String[] args) {
    try {
      new ServiceMain(args).run();
    } catch (Throwable e) {
      fail(e);
    }
  }

  private static void fail(Throwable cause) {
    LoggerFactory.getLogger(ServiceMain.class).error("The service has failed", cause);
    Runtime.getRuntime().halt(1); // The threads of the clients would keep the process running.
  }

  private Library connect() throws Exception {
    Usage usage = row.usage(names);
    return contender == Contender.PLAIN_CLIENT
        ? Library.plain(address, usage)
        : new FloatvalveLibrary(address.connect(), usage);
  }

  private void run() throws Exception {
    loadClasses();
    report(Path.of(Messaging.class.getProtectionDomain().getCodeSource().getLocation().toURI()));
    Service service = new Service(row, names, this::connect, journal, process);
    boolean awaitsSigterm = row.has(Row.Trouble.SIGTERM) && process == 0;
    if (awaitsSigterm) {
      Runtime.getRuntime().addShutdownHook(new Thread(() -> closeAtSigterm(service)));
    }
    report("open");
    measure(service);
    workEnded.complete(true);
    if (!awaitsSigterm && !service.awaitsAKill()) {
      // A sample before the close would give the last acknowledgements more time than they have.
      service.close();
      countThreads();
      sampleHeap();
    }
    report("done");
  }

  /** Prints a line, and waits for the next one. */
  private void report(Object line) throws IOException {
    System.out.println(line);
    if (input.readLine() == null) {
      Runtime.getRuntime().halt(1); // The comparison has ended.
    }
  }

  /** Loading them takes as long as a start or a small backlog, and would hide a change in those. */
  private void loadClasses() throws Exception {
    try (Library library = connect()) {
      if (row.consuming != Consuming.NONE) {
        library.startConsumer(names.empty(), numbers -> {});
      }
      if (row.publishing != Row.Publishing.BACKLOG || row.forwards) {
        var unused = library.openSender(names.empty());
      }
    }
    CpuTime unused = CpuTime.now();
  }

  private void closeAtSigterm(Service service) {
    try {
      service.close();
      workEnded.join(); // A call that the close has ended still has to record its outcome.
    } catch (IOException | RuntimeException e) {
      fail(e);
    }
  }

  private void measure(Service service) throws Exception {
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    for (int millis : HEAP_SAMPLE_MILLIS) {
      var unused = timer.schedule(this::sampleHeap, millis, TimeUnit.MILLISECONDS);
    }
    ManagementFactory.getThreadMXBean().resetPeakThreadCount();
    CpuTime before = CpuTime.now();
    service.start();
    System.out.println("started");
    service.run();
    journal.add(Figure.CPU, CpuTime.now().nanosSince(before) / 1_000_000);
    timer.shutdownNow();
    countThreads();
  }

  private void countThreads() {
    journal.keepHighest(Figure.THREADS, ManagementFactory.getThreadMXBean().getPeakThreadCount());
  }

  private void sampleHeap() {
    System.gc();
    long bytes =
        ManagementFactory.getMemoryPoolMXBeans().stream()
            .map(MemoryPoolMXBean::getCollectionUsage)
            .filter(Objects::nonNull)
            .mapToLong(MemoryUsage::getUsed)
            .sum();
    journal.keepHighest(Figure.HEAP, bytes / 1_000);
  }
}
