package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** Runs the service of a row once, in a new JVM, with new queues and a network of its own. */
final class Trial implements Closeable {
  private static final AtomicInteger TRIALS = new AtomicInteger();
  private static final Pattern FIGURE = Pattern.compile("(\\w+)=(\\d+)");

  private final Row row;
  private final Contender contender;
  private final List<Broker.Queue> queues = new ArrayList<>();
  private final Network network;
  private final Path log;
  private final ServiceProcess process;

  /** Returns when the service is ready. */
  Trial(Row row, Contender contender, Broker broker, Release release, Path logs) throws Exception {
    this.row = row;
    this.contender = contender;
    int id = TRIALS.incrementAndGet();
    List<String> names =
        IntStream.range(0, row.queues).mapToObj(i -> "orders" + id + "." + i).toList();
    createQueues(broker, names);
    network = new Network(row, broker);
    log =
        logs.resolve(
            (row.name + "-" + contender + "-" + id + ".log")
                .replaceAll("[/_]", "-")
                .toLowerCase(Locale.ROOT));
    Address address = network.address();
    List<String> arguments = new ArrayList<>(List.of(row.name, contender.name(), address.url()));
    arguments.add(Objects.requireNonNullElse(address.listener(), ""));
    arguments.addAll(names);
    boolean released = contender == Contender.RELEASE;
    String classPath = released ? release.classPath() : System.getProperty("java.class.path");
    process = new ServiceProcess(row, classPath, arguments, log);
    Optional<Path> jar = process.read().map(Path::of);
    if (jar.isPresent() && jar.get().startsWith(release.folder()) != released) {
      throw new IllegalStateException(contender + " has loaded the wrong jar: " + jar.get());
    }
  }

  private void createQueues(Broker broker, List<String> names) throws Exception {
    var batching =
        row.keys == Keys.NONE ? QueueSettings.Batching.IN_ORDER : QueueSettings.Batching.BY_KEY;
    var settings = new QueueSettings(row.queueArguments, row.partitions, batching);
    for (String name : names) {
      queues.add(broker.createQueue(name, settings));
    }
    if (row.publishing == Row.Publishing.BACKLOG) {
      for (int number = 0; number < row.messages; number++) {
        queues.get(number % queues.size()).publish(row.key(number), row.payload(number));
      }
      queues.add(broker.createQueue(Service.emptyQueueBeside(names), settings));
    }
    for (Broker.Queue queue : queues) {
      queue.awaitConfirms();
      if (row.quota > 0) {
        queue.limitPublishRate(row.quota);
      }
    }
  }

  /** Returns when the service has done its work and has closed, or has crashed. */
  void work() throws InterruptedException, ExecutionException {
    network.start();
    Optional<String> unused = process.ask("start");
    network.awaitTrouble();
  }

  /** Reads what is left in the broker, and returns the figures. */
  Run result() throws Exception {
    long logBytes = Files.size(log);
    network.close();
    StringJoiner stored = new StringJoiner(" ");
    for (Broker.Queue queue : queues) {
      queue.drain(payload -> stored.add(String.valueOf(Row.numberOf(payload))));
    }
    Optional<String> line = process.ask(stored.toString());
    if (line.isEmpty()) {
      return new Run(contender, Map.of(Figure.CRASHES, 1L), !process.ranOutOfMemory(), log);
    }
    Map<Figure, Long> figures = new EnumMap<>(Figure.class);
    FIGURE
        .matcher(line.get())
        .results()
        .forEach(each -> figures.put(Figure.valueOf(each.group(1)), Long.valueOf(each.group(2))));
    figures.put(Figure.CRASHES, 0L);
    figures.put(Figure.CONNECTIONS, network.mostConnections());
    figures.put(Figure.LOG, logBytes);
    return new Run(contender, figures, false, log);
  }

  @Override
  public void close() throws IOException {
    process.close();
    network.close();
    for (Broker.Queue queue : queues) {
      queue.close();
    }
  }
}
