package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Comparison;
import io.floatvalve.benchmarks.Comparison.Figure;
import io.floatvalve.benchmarks.InheritedOptions;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** The command that times each {@link Way} beside its baseline. */
@Command(
    name = "ways",
    description = {
      "Measures each way to use Floatvalve, beside a peer or a baseline.",
      "Here, the default of --rounds is 3."
    },
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class WaysCommand implements Callable<Integer> {
  /**
   * The cache holds the largest backlog. The usual tick of a second would decide when a run with
   * retries ends.
   */
  private static final List<String> PULSAR_SETTINGS =
      List.of("managedLedgerCacheSizeMB=3000", "delayedDeliveryTickTimeMillis=10");

  @Parameters(paramLabel = "ROW", description = "Runs only the rows whose names contain this text.")
  private List<String> names = new ArrayList<>();

  @Option(names = "--seed", description = "Changes the sizes by up to a quarter, unless it is 0.")
  private long seed;

  @Option(names = "--seconds", description = "The shortest time that a run is measured.")
  private double seconds = 2;

  @Option(names = "--threads", description = "Also prints the CPU time of each thread.")
  private boolean threads;

  @Option(names = "--list", description = "Only prints the rows, with their sizes.")
  private boolean list;

  @Option(names = "--write", description = "Writes the results into docs/benchmarks.md.")
  private boolean write;

  @CommandLine.Spec private CommandSpec spec = CommandSpec.create();

  private final long start = System.nanoTime();
  private final Table table = new Table();

  @Override
  public Integer call() throws Exception {
    int rounds = InheritedOptions.value(spec, "--rounds", 3);
    List<Row> rows = selectRows(rounds);
    if (list) {
      for (Row row : rows) {
        System.out.printf("%-36s %6d bytes%n", row.name(), row.load().bytes());
      }
      return 0;
    }
    for (List<Row> ofBroker : groups(rows, row -> row.load().broker())) {
      try (Brokers brokers = new Brokers(2, PULSAR_SETTINGS)) {
        for (List<Row> group : groups(ofBroker, row -> List.of(row.way().baseline(), row.load()))) {
          measure(brokers.get(group.get(0).load().broker()), group, rounds);
        }
      }
    }
    String results =
        "Rounds: %d, with runs of at least %s s. Seed: %d. Java: %d.\n\n%s"
            .formatted(rounds, seconds, seed, Runtime.version().feature(), table.markdown(seed));
    System.out.print(results);
    if (write) {
      new ResultsSection("ways").replace(Path.of("docs/benchmarks.md"), results);
    }
    return 0;
  }

  private List<Row> selectRows(int rounds) {
    CommandLine line = spec.commandLine();
    if (rounds < 1 || !(seconds > 0)) {
      throw new ParameterException(line, "--rounds and --seconds must be above 0");
    }
    if (write && !names.isEmpty()) {
      throw new ParameterException(line, "--write needs the whole run. Leave out the rows.");
    }
    try {
      return Row.select(Row.all(seed), names);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(line, e.getMessage(), e);
    }
  }

  private static Collection<List<Row>> groups(List<Row> rows, Function<Row, Object> key) {
    return rows.stream()
        .collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()))
        .values();
  }

  private Contestant contestant(Broker broker, Row.Load load, Way.Run run) {
    return new Contestant(messages -> Trial.run(broker, load, messages, run), seconds);
  }

  /** The rows of a group take turns, and share the runs of their baseline. */
  private void measure(Broker broker, List<Row> group, int rounds) throws Exception {
    Row.Load load = group.get(0).load();
    Way.Run baseline = group.get(0).way().baseline().run();
    var comparison = new Comparison<>("baseline", contestant(broker, load, baseline));
    try {
      for (Row row : group) {
        comparison.add(row.name(), contestant(broker, load, row.way().run()));
      }
      comparison.measureClients(rounds, false, Contestant::measure);
    } catch (ExecutionException | TimeoutException e) {
      throw new IOException(
          "A run of " + group.stream().map(Row::name).toList() + " has failed", e);
    }
    // The first two entries are those of the baseline.
    List<Figure> figures =
        comparison.entries().stream()
            .map(entry -> comparison.figure(entry, Progress::messagesPerSecond))
            .toList();
    long elapsed = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);
    for (int i = 0; i < group.size(); i++) {
      Row row = group.get(i);
      String cell = table.add(row, figures.get(i + 2), figures.get(0), figures.get(1));
      System.err.printf("%2d:%02d  %-36s %s%n", elapsed / 60, elapsed % 60, row.name(), cell);
    }
    if (threads) {
      comparison.printThreads();
    }
  }
}
