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
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Looks for ordinary services that are worse off with this code than with a release. */
@Command(
    name = "compare",
    description = {
      "Runs ordinary services on the last release and on this code, and prints what differs.",
      "Exits with 1 if a figure is worse, and with 2 if something could not be measured."
    },
    exitCodeOnExecutionException = Summary.NOT_MEASURED,
    mixinStandardHelpOptions = true)
public final class CompareCommand implements Callable<Integer> {
  @Parameters(paramLabel = "ROW", description = "Runs only the rows whose names contain this text.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--against",
      paramLabel = "COMMIT",
      description = "Compares with this commit instead of the last release.")
  private String commit = "last";

  @Option(names = "--list", description = "Only prints the names of the rows.")
  private boolean list;

  @Option(names = "--all-figures", description = "Also prints the figures that do not differ.")
  private boolean allFigures;

  @Override
  public Integer call() throws Exception {
    for (String name : names) {
      if (Rows.matching(List.of(name)).isEmpty()) {
        System.err.println("No row has '" + name + "' in its name. --list prints the names.");
        return Summary.NOT_MEASURED;
      }
    }
    List<Row> rows = Rows.matching(names);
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

  private static Summary compare(List<Row> rows, Release release, Path logs) throws Exception {
    Instant start = Instant.now();
    Consumer<String> progress =
        running -> {
          Duration time = Duration.between(start, Instant.now());
          System.err.printf(
              Locale.ROOT, "%2d:%02d  %s%n", time.toMinutes(), time.toSecondsPart(), running);
        };
    try (Brokers brokers = new Brokers(Schedule.TRIALS_AT_ONCE, List.of())) {
      return new Summary(release.name(), new Schedule(brokers, release, logs, progress).run(rows));
    }
  }
}
