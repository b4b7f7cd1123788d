package io.floatvalve.benchmarks.threads;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import io.floatvalve.benchmarks.compare.Release;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Prints a table of each {@link Row} with the plain client, a release and the current code. */
@Command(
    name = "threads",
    description = "Measures up to 20,000 blocked callers, and System.exit. Needs JDK 25.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class ThreadsCommand implements Callable<Integer> {
  @Option(names = "--broker", description = "The brokers: ${COMPLETION-CANDIDATES}.")
  private List<Broker.Kind> kinds = new ArrayList<>(List.of(Broker.Kind.values()));

  @Option(names = "--only", split = ",", description = "The rows: ${COMPLETION-CANDIDATES}.")
  private List<Row> rows = new ArrayList<>(List.of(Row.values()));

  @Option(names = "--against", description = "The commit to compare with.")
  private String against = "last";

  @Option(names = "--runs", description = "The runs of each row, after one that warms up.")
  private int runs = 5;

  @Override
  public Integer call() throws Exception {
    if (Runtime.version().feature() < 25 || runs < 0) {
      System.err.println("Put the java of JDK 25 on the PATH. --runs must not be negative.");
      return 2;
    }
    Release release = Release.build(Path.of("").toAbsolutePath(), against);
    System.out.println("| case | plain client | " + release.name() + " | Floatvalve |");
    System.out.println("| --- | --- | --- | --- |");
    for (Broker.Kind kind : kinds) {
      Map<Row.Use, List<CallerProcess>> processes = new EnumMap<>(Row.Use.class);
      try (Brokers brokers = new Brokers(1, List.of())) {
        try {
          measure(brokers.get(kind), release, processes);
        } finally {
          processes.values().forEach(each -> each.forEach(CallerProcess::close));
        }
      }
    }
    return 0;
  }

  private void measure(Broker broker, Release release, Map<Row.Use, List<CallerProcess>> processes)
      throws Exception {
    // Slow exits only wait, so they overlap.
    Map<Row, List<CompletableFuture<String>>> exits = new EnumMap<>(Row.class);
    for (Row row : rows) {
      if (row.use == Row.Use.REQUEST && broker.kind() == Broker.Kind.PULSAR) {
        continue;
      }
      List<CallerProcess> libraries = processes.computeIfAbsent(row.use, use -> new ArrayList<>());
      if (libraries.isEmpty()) {
        String current = System.getProperty("java.class.path");
        libraries.add(new CallerProcess(current, broker, true, row.use));
        libraries.add(new CallerProcess(release.classPath(), broker, false, row.use));
        libraries.add(new CallerProcess(current, broker, false, row.use));
      }
      if (row.exits()) {
        for (CallerProcess each : libraries) {
          exits.computeIfAbsent(row, key -> new ArrayList<>()).add(each.exit(row));
        }
      } else {
        runInTurns(row, libraries);
        print(broker, row, libraries.stream().map(CallerProcess::takeResult));
      }
    }
    exits.forEach((row, times) -> print(broker, row, times.stream().map(CompletableFuture::join)));
  }

  private void runInTurns(Row row, List<CallerProcess> libraries) throws IOException {
    for (int run = 0; run <= runs; run++) {
      for (int i = 0; i < libraries.size(); i++) {
        libraries.get((run + i) % libraries.size()).run(row);
      }
    }
  }

  private static void print(Broker broker, Row row, Stream<String> results) {
    String title = "| " + broker.kind().title + ": " + row.title + " | ";
    System.out.println(results.collect(Collectors.joining(" | ", title, " |")));
  }
}
