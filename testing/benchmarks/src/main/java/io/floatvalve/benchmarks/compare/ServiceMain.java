package io.floatvalve.benchmarks.compare;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.CpuTime;
import io.floatvalve.benchmarks.broker.Address;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/**
 * The process of one service. It takes turns with its {@link Trial}, one line at a time:
 *
 * <ol>
 *   <li>When it is ready, it prints where Floatvalve was loaded from. Any line starts the work.
 *   <li>It prints a line when it has closed, and reads the numbers of the messages in the broker.
 *   <li>It prints its figures, as {@code NAME=VALUE}.
 * </ol>
 */
final class ServiceMain {
  /** Each sample needs a full garbage collection, so there are only a few. */
  private static final List<Integer> HEAP_SAMPLE_MILLIS = List.of(700, 2_500, 6_500, 20_000);

  private static final AtomicLong liveBytes = new AtomicLong();

  private ServiceMain() {}

  /** Takes the row, the contender, the broker's URL, its listener or "", and the queues. */
  public static void main(String[] args) {
    try {
      Row row = Rows.named(args[0]);
      Address address = new Address(args[2], args[3].isEmpty() ? null : args[3]);
      run(
          row,
          List.of(args).subList(4, args.length),
          () -> connect(Contender.valueOf(args[1]), row, address));
      System.exit(0);
    } catch (Throwable e) {
      LoggerFactory.getLogger(ServiceMain.class).error("The service has failed", e);
      System.exit(1); // The threads of the clients would keep the process running.
    }
  }

  private static Library connect(Contender contender, Row row, Address address) throws Exception {
    if (contender != Contender.PLAIN_CLIENT) {
      return new FloatvalveLibrary(row, address);
    }
    return address.isPulsar()
        ? new PulsarClientLibrary(row, address)
        : new AmqpClientLibrary(row, address);
  }

  private static void run(Row row, List<String> queues, Callable<Library> connect)
      throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    Ledger ledger = new Ledger(row);
    Service service = new Service(row, queues, connect, ledger);
    CpuTime unused = CpuTime.now(); // loads its classes before the measurement
    System.out.println(
        Path.of(Messaging.class.getProtectionDomain().getCodeSource().getLocation().toURI()));
    Objects.requireNonNull(input.readLine(), "the comparison has ended");
    Map<Figure, Long> figures = measure(service);
    System.out.println("closed");
    Pattern.compile("\\d+")
        .matcher(input.readLine())
        .results()
        .forEach(each -> ledger.recordStored(Integer.parseInt(each.group())));
    figures.putAll(ledger.figures());
    System.out.println(figures);
  }

  private static Map<Figure, Long> measure(Service service) throws Exception {
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    for (int millis : HEAP_SAMPLE_MILLIS) {
      var unused = timer.schedule(ServiceMain::sampleHeap, millis, TimeUnit.MILLISECONDS);
    }
    Map<Figure, Long> figures = new EnumMap<>(Figure.class);
    CpuTime before = CpuTime.now();
    service.run();
    figures.put(Figure.CPU, CpuTime.now().nanosSince(before) / 1_000_000);
    timer.shutdownNow();
    // A sample before the close would give the last acknowledgements more time than they have.
    service.close();
    sampleHeap();
    figures.put(Figure.LONGEST_CALL, service.longestCallMillis());
    figures.put(Figure.THREADS, (long) ManagementFactory.getThreadMXBean().getPeakThreadCount());
    figures.put(Figure.HEAP, liveBytes.get() / 1_000);
    return figures;
  }

  private static void sampleHeap() {
    System.gc();
    long bytes =
        ManagementFactory.getMemoryPoolMXBeans().stream()
            .map(MemoryPoolMXBean::getCollectionUsage)
            .filter(Objects::nonNull)
            .mapToLong(MemoryUsage::getUsed)
            .sum();
    liveBytes.accumulateAndGet(bytes, Math::max);
  }
}
