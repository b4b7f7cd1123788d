package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Brokers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Looks for ordinary services that are worse off with this code than with a release. */
@Command(
    name = "compare",
    description = {
      "Runs ordinary services on the last release and on this code, and prints what differs.",
      "Exits with 1 if a figure is worse or behind the plain client, and with 2 if something could not be measured."
    },
    exitCodeOnExecutionException = Summary.NOT_MEASURED,
    mixinStandardHelpOptions = true)
public final class CompareCommand implements Callable<Integer> {
  @Parameters(
      paramLabel = "ROW",
      description =
          "Runs only the rows whose names contain this text, or the drawn row with this name,"
              + " such as rabbit/delivery-limit/by-key/large/far/heap-256mb/kills.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--against",
      paramLabel = "COMMIT",
      description = "Compares with this commit instead of the last release.")
  private String commit = "last";

  @Option(
      names = "--seed",
      paramLabel = "N",
      description = "Draws 20 rows instead of using the fixed ones.")
  private @Nullable Long seed;

  @Option(
      names = "--runs",
      paramLabel = "N",
      description =
          "The most runs of each side in a row. Fewer than 5 can mistake noise for a difference.")
  private int runs = RowResults.RUNS;

  @Option(names = "--list", description = "Only prints the names of the rows.")
  private boolean list;

  @Option(names = "--all-figures", description = "Also prints the figures that do not differ.")
  private boolean allFigures;

  @Override
  public Integer call() throws Exception {
    if (runs < 1) {
      System.err.println("--runs must be at least 1.");
      return Summary.NOT_MEASURED;
    }
    List<Row> all =
        seed == null ? Rows.all() : DrawnRow.draw(seed).stream().map(DrawnRow::toRow).toList();
    Map<String, Row> chosen = new TreeMap<>();
    for (String name : names.isEmpty() ? List.of("") : names) {
      List<Row> matching = Rows.matching(all, name);
      if (matching.isEmpty()) {
        System.err.println("No row has '" + name + "' in its name. --list prints the names.");
        return Summary.NOT_MEASURED;
      }
      matching.forEach(row -> chosen.put(row.name, row));
    }
    List<Row> rows = List.copyOf(chosen.values());
    if (list) {
      rows.forEach(row -> System.out.println(row.name));
      return 0;
    }
    Release release;
    try {
      release = Release.build(Path.of("."), commit);
    } catch (IOException e) {
      System.err.println(e.getMessage());
      return Summary.NOT_MEASURED;
    }
    Path folder = Files.createTempDirectory(Path.of("testing/benchmarks/target"), "compare-");
    Summary summary = compare(rows, release, folder);
    Files.writeString(folder.resolve("figures.md"), summary.text(true));
    System.out.print(summary.text(allFigures));
    System.out.println("All figures and the logs of the services are in " + folder);
    return summary.exitCode();
  }

  private Summary compare(List<Row> rows, Release release, Path logs) throws Exception {
    Instant start = Instant.now();
    Consumer<String> progress =
        running -> {
          Duration time = Duration.between(start, Instant.now());
          System.err.printf(
              Locale.ROOT, "%2d:%02d  %s%n", time.toMinutes(), time.toSecondsPart(), running);
        };
    List<RowResults> results = rows.stream().map(row -> new RowResults(row, runs)).toList();
    try (Brokers brokers = new Brokers(Schedule.TRIALS_AT_ONCE, List.of())) {
      new Schedule(brokers, release, logs, progress).run(results);
    }
    return new Summary(release.name(), results);
  }
}
