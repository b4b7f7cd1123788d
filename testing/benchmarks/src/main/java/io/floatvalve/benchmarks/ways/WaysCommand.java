package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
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
    description = "Measures each way to use Floatvalve, beside a peer or a baseline.",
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

  @Option(names = "--all", description = "Also runs the rows that the manual leaves out.")
  private boolean all;

  @Option(names = "--scale", description = "Multiplies the number of messages in each run.")
  private double scale = 1;

  @Option(names = "--seed", description = "Changes the sizes by up to a quarter, unless it is 0.")
  private long seed;

  @Option(names = "--bytes", description = "The size of the messages in all rows, unless it is 0.")
  private int bytes;

  @Option(names = "--rounds", description = "The number of measured runs of each contestant.")
  private int rounds = 3;

  @Option(
      names = "--jvm",
      description = "An option for the JVMs of the contestants, as for a profiler.")
  private List<String> jvmOptions = new ArrayList<>();

  @Option(names = "--threads", description = "Also prints the CPU time of each thread.")
  private boolean threads;

  @Option(names = "--list", description = "Only prints the rows, with their sizes.")
  private boolean list;

  @Option(names = "--write", description = "Writes the results into docs/benchmarks.md.")
  private boolean write;

  @CommandLine.Spec private CommandSpec spec = CommandSpec.create();

  private final long start = System.nanoTime();
  private final List<Figures> results = new ArrayList<>();

  @Override
  public Integer call() throws Exception {
    List<Row> rows = selectRows();
    if (list) {
      for (Row row : rows) {
        System.out.printf("%-36s %6d bytes%n", row.name(), row.load().bytes());
      }
      return 0;
    }
    for (List<Row> ofBroker : groups(rows, row -> row.load().broker())) {
      try (Brokers brokers = new Brokers(2, PULSAR_SETTINGS)) {
        for (List<Row> ofJob : groups(ofBroker, row -> row.way().job())) {
          measure(brokers.get(ofJob.get(0).load().broker()), ofJob);
        }
      }
    }
    String tables = setUp() + Table.of(results);
    System.out.print(tables);
    if (write) {
      new ResultsSection("ways").replace(Path.of("docs/benchmarks.md"), tables);
    }
    List<Row> failed = new ArrayList<>(rows);
    results.forEach(each -> failed.remove(each.row()));
    failed.forEach(row -> System.err.println(row.name() + " has failed. Its error is above."));
    return failed.isEmpty() ? 0 : 1;
  }

  private List<Row> selectRows() {
    CommandLine line = spec.commandLine();
    if (rounds < 1 || !(scale > 0) || (bytes != 0 && bytes < Integer.BYTES)) {
      throw new ParameterException(
          line, "--rounds must be at least 1, --scale above 0, and --bytes at least 4");
    }
    if (write && (!names.isEmpty() || all || bytes != 0)) {
      throw new ParameterException(
          line, "--write needs the manual's rows. Leave out the rows, --all and --bytes.");
    }
    try {
      return Row.select(Row.all(seed), names).stream()
          .filter(row -> all || !names.isEmpty() || !Ways.ON_REQUEST.contains(row.way().name()))
          .map(row -> bytes == 0 ? row : row.withBytes(bytes))
          .toList();
    } catch (IllegalArgumentException e) {
      throw new ParameterException(line, e.getMessage(), e);
    }
  }

  private static Collection<List<Row>> groups(List<Row> rows, Function<Row, Object> key) {
    return rows.stream()
        .collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()))
        .values();
  }

  /** A failure ends only its own contest, so that a long run keeps its other results. */
  private void measure(Broker broker, List<Row> ofJob) {
    try (Contest contest = new Contest(broker, ofJob.get(0).way().job(), scale, jvmOptions)) {
      for (List<Row> ofLoad : groups(ofJob, Row::load)) {
        contest.measure(ofLoad, rounds).forEach(this::add);
      }
    } catch (Exception e) {
      e.printStackTrace(System.err);
    }
  }

  private void add(Figures figures) {
    results.add(figures);
    long elapsed = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);
    System.err.printf(
        "%2d:%02d  %-36s %s%n", elapsed / 60, elapsed % 60, figures.row().name(), figures.cells());
    if (threads) {
      figures.printThreads();
    }
  }

  private String setUp() {
    return String.format(
        Locale.ROOT,
        "Java: %d. Rounds: %d. Seed: %d. Messages have %,d bytes, and large ones %,d.\n",
        Runtime.version().feature(),
        rounds,
        seed,
        bytes == 0 ? Row.Setting.SMALL.bytes(seed) : bytes,
        bytes == 0 ? Row.Setting.LARGE.bytes(seed) : bytes);
  }
}
