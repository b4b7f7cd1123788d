package io.floatvalve.benchmarks.start;

import static io.floatvalve.benchmarks.broker.Broker.Kind.PULSAR;
import static io.floatvalve.benchmarks.broker.Broker.Kind.RABBIT;

import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Lets the plain client, the plain client again, and Floatvalve take turns at each {@link Trial}.
 */
@Command(
    name = "start",
    description = "Measures starts, reconnections, short jobs and light traffic.",
    mixinStandardHelpOptions = true)
public final class StartCommand implements Callable<Integer> {
  private static final int ROUNDS = 3;

  private interface Measurement {
    List<Double> of(Trial trial) throws Exception;
  }

  private record Case(Broker.Kind kind, Measurement measurement, List<String> titles) {
    String title(int figure) {
      return kind.title + ", " + titles.get(figure);
    }
  }

  private record Round(List<Double> plain, List<Double> floatvalve, List<Double> plainAgain) {}

  @Parameters(arity = "0..1", description = "A regular expression for the titles of the rows.")
  private Pattern filter = Pattern.compile("");

  @Option(names = "--write", description = "Writes the results into docs.")
  private boolean write;

  private static List<Case> cases() {
    List<Case> all = new ArrayList<>();
    all.add(
        new Case(
            RABBIT,
            trial -> trial.start(true),
            List.of("round trips for an exchange, queue, binding, consumer and publisher")));
    all.add(new Case(RABBIT, Trial::reconnect, List.of("seconds to reconnect five of each")));
    all.addAll(List.of(traffic(RABBIT, 2_000), traffic(RABBIT, 100)));
    all.add(new Case(PULSAR, trial -> trial.start(false), List.of("round trips for a consumer")));
    all.add(new Case(PULSAR, Trial::shortJob, List.of("seconds to connect, publish and close")));
    all.addAll(List.of(traffic(PULSAR, 2_000), traffic(PULSAR, 100)));
    return all;
  }

  private static Case traffic(Broker.Kind kind, int perSecond) {
    String rate = String.format(Locale.ROOT, "%,d messages a second: ", perSecond);
    return new Case(
        kind,
        trial -> trial.traffic(perSecond),
        List.of(rate + "% of a core", rate + "median in ms"));
  }

  @Override
  public Integer call() throws Exception {
    List<Case> chosen =
        cases().stream().filter(each -> filter.matcher(each.title(0)).find()).toList();
    if (chosen.isEmpty() || (write && chosen.size() < cases().size())) {
      System.err.println(chosen.isEmpty() ? "No row matches " + filter : "--write needs all rows");
      return 2;
    }
    StringBuilder table =
        new StringBuilder(
            "| | plain client | again | Floatvalve | ratio |\n| --- | --- | --- | --- | --- |\n");
    System.out.print(table);
    try (Brokers brokers = new Brokers(2, List.of())) {
      for (Case each : chosen) {
        String rows =
            rows(each, measure(each, brokers.get(each.kind), "start-" + chosen.indexOf(each)));
        System.out.print(rows);
        table.append(rows);
      }
    }
    if (write) {
      new ResultsSection("start").replace(Path.of("docs/benchmarks.md"), table.toString());
    }
    return 0;
  }

  private static List<Round> measure(Case what, Broker broker, String name) throws Exception {
    Trial plain = new Trial(broker, false, name + "-plain");
    Trial floatvalve = new Trial(broker, true, name + "-floatvalve");
    Measurement figures = what.measurement;
    figures.of(plain); // warms up, and creates the queues
    figures.of(floatvalve);
    List<Round> rounds = new ArrayList<>();
    for (int i = 0; i < ROUNDS; i++) {
      rounds.add(new Round(figures.of(plain), figures.of(floatvalve), figures.of(plain)));
    }
    return rounds;
  }

  private static String rows(Case what, List<Round> rounds) {
    return IntStream.range(0, what.titles.size())
        .mapToObj(
            i ->
                String.format(
                    Locale.ROOT,
                    "| %s | %.2f | %.2f | %.2f | %.2f |%n",
                    what.title(i),
                    median(rounds, each -> each.plain.get(i)),
                    median(rounds, each -> each.plainAgain.get(i)),
                    median(rounds, each -> each.floatvalve.get(i)),
                    median(rounds, each -> each.floatvalve.get(i) / each.plain.get(i))))
        .collect(Collectors.joining());
  }

  private static double median(List<Round> rounds, ToDoubleFunction<Round> figure) {
    return rounds.stream().mapToDouble(figure).sorted().toArray()[rounds.size() / 2];
  }
}
