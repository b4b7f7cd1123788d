package io.floatvalve.benchmarks.trouble;

import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.SpringPulsar;
import io.floatvalve.benchmarks.library.SpringRabbit;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.testkit.ClusterTopic;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Compares publishers at a steady rate, while confirms are late or missing. */
@Command(
    name = "trouble",
    description = "Measures a steady publisher while the broker is slow, stalled or far away.",
    mixinStandardHelpOptions = true)
public final class TroubleCommand implements Callable<Integer> {
  /** Each library publishes asynchronously, with confirms and its defaults. */
  private enum Column {
    PLAIN,
    SPRING,
    FLOATVALVE;

    Library connect(Address address) throws Exception {
      Usage defaults = new Usage();
      return switch (this) {
        case PLAIN -> Library.plain(address, defaults);
        case SPRING ->
            address.isPulsar()
                ? new SpringPulsar(address, defaults, false)
                : SpringRabbit.forSending(address, defaults);
        case FLOATVALVE -> new FloatvalveLibrary(address.connect(), defaults);
      };
    }
  }

  private static final List<Column> COLUMNS = List.of(Column.values());
  private static final int LIBRARIES = COLUMNS.size();
  private static final int STALL_SECONDS = 8;

  /** {@code trouble} is done to the proxy of each library. */
  private record Case(String name, int perSecond, Consumer<Broker.Detour> trouble) {}

  /** A case with the address and the queue of each library. */
  private record Row(String title, int perSecond, List<Address> addresses, List<String> queues) {}

  @Option(names = "--write", description = "Writes the results into docs.")
  private boolean write;

  private final StringBuilder table =
      new StringBuilder(
          "| trouble | messages per second | plain client | Spring's template | Floatvalve"
              + " | against the plain client |\n| --- | --- | --- | --- | --- | --- |\n");
  private int queues;

  @Override
  public Integer call() throws Exception {
    for (Broker.Kind kind : Broker.Kind.values()) {
      try (Brokers brokers = new Brokers(8 * LIBRARIES, List.of())) {
        for (List<Case> group : groups()) {
          measure(brokers.get(kind), group);
        }
      }
    }
    measureAFrozenPartition();
    System.out.print(table);
    if (write) {
      new ResultsSection("trouble").replace(Path.of("docs/benchmarks.md"), table.toString());
    }
    return 0;
  }

  /** The cases of a group run at the same time, and leave most of the processor free. */
  private static List<List<Case>> groups() {
    List<Case> light = new ArrayList<>();
    List<List<Case>> groups = new ArrayList<>(List.of(light));
    for (int millis : List.of(300, 1_000, 2_500)) {
      light.add(late(millis, 20));
      light.add(late(millis, 200));
      groups.add(List.of(late(millis, 2_000)));
    }
    light.add(new Case("200 ms away", 200, each -> each.withRoundTrip(Duration.ofMillis(200))));
    light.add(new Case("a stall of " + STALL_SECONDS + " s", 200, each -> stall(each.proxy())));
    return groups;
  }

  private static Case late(int millis, int perSecond) {
    return new Case(
        "confirms " + millis / 1e3 + " s late",
        perSecond,
        each -> each.proxy().delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(millis)));
  }

  private static void stall(FaultProxy proxy) {
    proxy.stall();
    afterTheStall(proxy::unstall);
  }

  private static void afterTheStall(Runnable task) {
    CompletableFuture.delayedExecutor(STALL_SECONDS, TimeUnit.SECONDS).execute(task);
  }

  private void measure(Broker broker, List<Case> group) throws Exception {
    List<Row> rows = new ArrayList<>();
    List<Runnable> troubles = new ArrayList<>();
    List<AutoCloseable> opened = new ArrayList<>();
    for (Case each : group) {
      String title = broker.kind().title + ", " + each.name;
      Row row = new Row(title, each.perSecond, new ArrayList<>(), new ArrayList<>());
      rows.add(row);
      for (int i = 0; i < LIBRARIES; i++) {
        String queue = "trouble-" + queues++;
        Broker.Detour detour = broker.openDetour();
        opened.add(broker.createQueue(queue, QueueSettings.DEFAULT));
        opened.add(detour.close()::run);
        row.addresses.add(detour.address());
        row.queues.add(queue);
        troubles.add(() -> each.trouble.accept(detour));
      }
    }
    measure(rows, () -> troubles.forEach(Runnable::run));
    for (AutoCloseable each : opened) {
      each.close();
    }
  }

  private void measureAFrozenPartition() throws Exception {
    try (PulsarCluster cluster = PulsarCluster.start()) {
      ClusterTopic spread = ClusterTopic.create(cluster.first().rest(), "frozen", 4);
      spread.moveTo(cluster.first(), cluster.second());
      String topic = spread.name();
      Address address = new Address(cluster.first().serviceUrl(), null);
      Row row =
          new Row(
              "Pulsar, one of two brokers frozen for " + STALL_SECONDS + " s",
              200,
              List.of(address, address, address),
              List.of(topic, topic, topic));
      measure(
          List.of(row),
          () -> {
            cluster.second().pause();
            afterTheStall(cluster.second()::resume);
          });
    }
  }

  private void measure(List<Row> rows, Runnable trouble) throws Exception {
    CyclicBarrier ready = new CyclicBarrier(rows.size() * LIBRARIES);
    CyclicBarrier troubleBegins = new CyclicBarrier(rows.size() * LIBRARIES, trouble);
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<Traffic>> runs = new ArrayList<>();
    for (Row row : rows) {
      for (int i = 0; i < LIBRARIES; i++) {
        Column column = COLUMNS.get(i);
        Address address = row.addresses.get(i);
        String queue = row.queues.get(i);
        Traffic traffic = new Traffic(row.perSecond, ready, troubleBegins);
        runs.add(
            threads.submit(
                () -> {
                  try (Library library = column.connect(address)) {
                    return library.whileSending(() -> traffic.run(library.openSender(queue)));
                  }
                }));
      }
    }
    threads.shutdown();
    for (Row row : rows) {
      addToTable(row, runs.remove(0).get(), runs.remove(0).get(), runs.remove(0).get());
    }
  }

  private void addToTable(Row row, Traffic plain, Traffic spring, Traffic floatvalve) {
    table.append(
        String.format(
            Locale.ROOT,
            "| %s | %,d | %s | %s | %s | %.2f |\n",
            row.title,
            row.perSecond,
            plain.cell(),
            spring.cell(),
            floatvalve.cell(),
            floatvalve.confirmed() / (double) plain.confirmed()));
  }
}
