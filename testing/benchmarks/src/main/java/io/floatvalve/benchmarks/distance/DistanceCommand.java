package io.floatvalve.benchmarks.distance;

import com.sun.management.OperatingSystemMXBean;
import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command that compares the default consumer with the plain client at several distances. */
@Command(
    name = "distance",
    description = "Measures the rate of a consumer whose broker is up to 500 ms away.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class DistanceCommand implements Callable<Integer> {
  private static final OperatingSystemMXBean SYSTEM =
      ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);

  private record Pair(DistanceCase plan, DistanceRun plain, DistanceRun floatvalve) {
    String share() {
      return String.format(
          Locale.ROOT, "%.2f", floatvalve.messagesPerSecond() / plain.messagesPerSecond());
    }
  }

  @Parameters(
      paramLabel = "ROW",
      split = ",",
      defaultValue = DistanceCase.ALL,
      converter = DistanceCase.Parser.class,
      description =
          "300/16x50 is a round trip of 300 ms, and 16 handlers with calls of 50 ms."
              + " In 0-300/16x50, the round trip changes. All rows run side by side.")
  private List<DistanceCase> cases = new ArrayList<>();

  @Option(
      names = "--source",
      split = ",",
      defaultValue = "classic,quorum,pulsar",
      description = "The kinds of queue, which take turns: ${COMPLETION-CANDIDATES}.")
  private List<Source> sources = new ArrayList<>();

  @Option(
      names = "--warm-up",
      description = "The seconds to wait after the first call, and again after a change.")
  private int warmUp = 8;

  @Option(names = "--seconds", description = "The seconds that are measured.")
  private int seconds = 10;

  @Option(names = "--write", description = "Writes the results into docs/benchmarks.md.")
  private boolean write;

  @CommandLine.Spec
  private CommandLine.Model.CommandSpec spec = CommandLine.Model.CommandSpec.create();

  @Override
  public Integer call() throws Exception {
    checkOptions();
    Map<Source, List<Pair>> columns = new EnumMap<>(Source.class);
    try (Brokers brokers = new Brokers(2 * cases.size(), List.of("managedLedgerCacheSizeMB=200"))) {
      for (Source each : sources) {
        columns.put(each, measure(each, brokers.get(each.broker)));
      }
    }
    String table = tables(columns);
    System.out.print(table);
    if (write) {
      new ResultsSection("distance").replace(Path.of("docs/benchmarks.md"), table);
    }
    return 0;
  }

  private void checkOptions() {
    CommandLine line = spec.commandLine();
    CommandLine.ParseResult given = line.getParseResult();
    if (warmUp < 1 || seconds < 1) {
      throw new CommandLine.ParameterException(line, "--warm-up and --seconds must be at least 1");
    }
    if (write && (given.hasMatchedOption("--source") || given.hasMatchedPositional(0))) {
      throw new CommandLine.ParameterException(
          line, "--write needs the whole run. Leave out the rows and --source.");
    }
  }

  private List<Pair> measure(Source source, Broker broker) throws Exception {
    List<Pair> pairs = new ArrayList<>();
    List<DistanceRun> runs = new ArrayList<>();
    List<Threads.Task> consumers = new ArrayList<>();
    try {
      for (DistanceCase each : cases) {
        DistanceRun plain = new DistanceRun(each, source, broker, warmUp, seconds);
        DistanceRun floatvalve = new DistanceRun(each, source, broker, warmUp, seconds);
        pairs.add(new Pair(each, plain, floatvalve));
        runs.addAll(List.of(plain, floatvalve));
        consumers.addAll(List.of(plain::consumeWithPlainClient, floatvalve::consumeWithFloatvalve));
      }
      Threads.forEach(runs, DistanceRun::fill);
      SYSTEM.getCpuLoad(); // the next call returns the average since this one
      Threads.forEach(consumers, Threads.Task::run);
      printDetails(source, pairs, SYSTEM.getCpuLoad());
    } finally {
      Threads.forEach(runs, DistanceRun::close);
    }
    return pairs;
  }

  private static void printDetails(Source source, List<Pair> pairs, double cpuLoad) {
    System.out.printf("%s (the processor was %.0f %% busy)%n", source.title, 100 * cpuLoad);
    System.out.println(
        "| round trip | handlers | call | possible per second | plain client | Floatvalve"
            + " | share | prefetch | findings |");
    for (Pair each : pairs) {
      DistanceRun floatvalve = each.floatvalve();
      System.out.printf(
          Locale.ROOT,
          "%s %.1f | %.1f | %.1f | %s | %d to %d | %s |%n",
          each.plan().cells(),
          each.plan().highestRate(),
          each.plain().messagesPerSecond(),
          floatvalve.messagesPerSecond(),
          each.share(),
          floatvalve.prefetch.getMin(),
          floatvalve.prefetch.getMax(),
          floatvalve.findings.isEmpty() ? "none" : String.join(", ", floatvalve.findings));
    }
    System.out.println();
  }

  private String tables(Map<Source, List<Pair>> columns) {
    return "Each rate was measured for %d s, after a warm-up of %d s.\n\n"
            .formatted(seconds, warmUp)
        + "Floatvalve's rate, as a share of the plain client's:\n\n"
        + table(columns, Pair::share)
        + "\nFloatvalve's highest prefetch:\n\n"
        + table(columns, pair -> pair.floatvalve().prefetch.getMax());
  }

  private String table(Map<Source, List<Pair>> columns, Function<Pair, Object> cell) {
    StringBuilder text = new StringBuilder("| round trip | handlers | call |");
    columns.keySet().forEach(each -> text.append(' ').append(each.title).append(" |"));
    text.append("\n|").append(" --- |".repeat(3 + columns.size())).append('\n');
    for (int row = 0; row < cases.size(); row++) {
      text.append(cases.get(row).cells());
      for (List<Pair> column : columns.values()) {
        text.append(' ').append(cell.apply(column.get(row))).append(" |");
      }
      text.append('\n');
    }
    return text.toString();
  }
}
