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
      "Here, the default of --rounds is 3, and --scale sets the number of messages."
    },
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class WaysCommand implements Callable<Integer> {
  /** Rows with the same baseline and load take turns together, and share the baseline's runs. */
  private record Group(Way.Baseline baseline, Row.Load load) {}

  private record Contestant(Way.Run run, Row.Load load) {}

  @Parameters(paramLabel = "ROW", description = "Runs only the rows whose names contain this text.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--seed",
      description = "Changes the sizes and counts by up to a quarter, unless it is 0.")
  private long seed;

  @Option(names = "--scale", description = "Multiplies the number of messages in each run.")
  private double scale = 1;

  @Option(names = "--list", description = "Only prints the rows, with their counts and sizes.")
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
        Row.Load load = row.load();
        System.out.printf("%-36s %7d of %6d bytes%n", row.name(), load.messages(), load.bytes());
      }
      return 0;
    }
    for (Broker.Kind kind : Broker.Kind.values()) {
      try (Brokers brokers = new Brokers(2, List.of("managedLedgerCacheSizeMB=200"))) {
        for (List<Row> group : groups(rows, kind)) {
          measure(brokers.get(kind), group, rounds);
        }
      }
    }
    String results =
        "Rounds: %d. Seed: %d. Scale: %s. Java: %d.\n\n%s"
            .formatted(rounds, seed, scale, Runtime.version().feature(), table.markdown());
    System.out.print(results);
    if (write) {
      new ResultsSection("ways").replace(Path.of("docs/benchmarks.md"), results);
    }
    return 0;
  }

  private List<Row> selectRows(int rounds) {
    CommandLine line = spec.commandLine();
    if (rounds < 1 || !(scale > 0)) {
      throw new ParameterException(line, "--rounds and --scale must be above 0");
    }
    if (write && !names.isEmpty()) {
      throw new ParameterException(line, "--write needs the whole run. Leave out the rows.");
    }
    try {
      return Row.select(Row.all(seed, scale), names);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(line, e.getMessage(), e);
    }
  }

  private static Collection<List<Row>> groups(List<Row> rows, Broker.Kind kind) {
    return rows.stream()
        .filter(row -> row.load().broker() == kind)
        .collect(
            Collectors.groupingBy(
                row -> new Group(row.way().baseline(), row.load()),
                LinkedHashMap::new,
                Collectors.toList()))
        .values();
  }

  private void measure(Broker broker, List<Row> group, int rounds) throws Exception {
    Row first = group.get(0);
    var comparison =
        new Comparison<>("baseline", new Contestant(first.way().baseline().run(), first.load()));
    try {
      for (Row row : group) {
        comparison.add(row.name(), new Contestant(row.way().run(), row.load()));
      }
      // In a whole run, the rows with small messages have warmed up the same code.
      boolean warmsUp = !names.isEmpty() || first.load().setting() == Row.Setting.SMALL;
      comparison.measureClients(rounds, warmsUp, each -> Trial.run(broker, each.load, each.run));
    } catch (ExecutionException | TimeoutException e) {
      throw new IOException(
          "A run of " + group.stream().map(Row::name).toList() + " has failed", e);
    }
    // The first two entries are those of the baseline.
    List<Figure> figures =
        comparison.entries().stream()
            .map(entry -> comparison.figure(entry, Progress::messagesPerSecond))
            .toList();
    long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);
    for (int i = 0; i < group.size(); i++) {
      Row row = group.get(i);
      String cell = table.add(row, figures.get(i + 2), figures.get(0), figures.get(1));
      System.err.printf("%2d:%02d  %-36s %s%n", seconds / 60, seconds % 60, row.name(), cell);
    }
  }
}
