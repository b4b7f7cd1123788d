package io.floatvalve.cli.internal.latency;

import io.floatvalve.cli.internal.common.BrokerOptions;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.common.Progress;
import io.floatvalve.cli.internal.common.Terminal;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.CsvTable;
import io.floatvalve.cli.internal.page.OutputFile;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.Unit;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Measures a broker with a {@link LatencyRun}, and writes a {@link RatesPage}. */
@Command(
    name = "latency",
    description = "Measures the latency of a broker at fixed rates, on a temporary queue or topic.",
    sortOptions = false,
    exitCodeListHeading = "Exit codes:%n",
    exitCodeList = {
      "0:All messages were confirmed and handled, and p99 was within its limit.",
      "1:They were not, or the measurement failed.",
      "2:The arguments are wrong."
    })
public final class LatencyCommand implements Callable<Integer> {
  private static final int MAX_MESSAGES = 500_000_000; // A schedule needs one bit for each.
  private static final int MAX_SECONDS = 86_400;

  @Spec private CommandSpec command = CommandSpec.create();

  @Mixin
  @SuppressWarnings("NullAway.Init") // picocli creates it with the factory of Main
  private BrokerOptions broker;

  @Option(
      names = "--rate",
      split = ",",
      defaultValue = "1000",
      paramLabel = "N",
      description = "The messages per second. The lowest rate runs first. Default: 1000.")
  private List<Integer> rates = new ArrayList<>();

  @Option(
      names = "--seconds",
      paramLabel = "N",
      description = "How long each rate runs. Default: ${DEFAULT-VALUE}.")
  private int seconds = 30;

  @Option(
      names = "--warmup",
      paramLabel = "N",
      description =
          "The seconds before the first rate that are not measured. Default: ${DEFAULT-VALUE}.")
  private int warmUp = 5;

  @Option(
      names = "--drain",
      paramLabel = "N",
      description =
          "The most seconds to wait for late messages of a rate. Default: ${DEFAULT-VALUE}.")
  private int drain = 20;

  @Option(
      names = "--size",
      paramLabel = "BYTES",
      description = "The size of a payload. Default: ${DEFAULT-VALUE}.")
  private int bytes = 100;

  @Option(
      names = "--max-p99",
      paramLabel = "TIME",
      converter = Unit.ToMillis.class,
      description = "Fails if p99 is higher at any rate. Example: 50ms.")
  private double maxP99 = Double.POSITIVE_INFINITY;

  @Option(
      names = "--queue-type",
      paramLabel = "TYPE",
      description = "For RabbitMQ: quorum (default) or classic.")
  private TemporaryDestination.QueueType queueType = TemporaryDestination.QueueType.QUORUM;

  @Option(
      names = "--prefix",
      paramLabel = "NAME",
      description =
          "The start of the temporary name; on Pulsar also tenant/namespace/name. Default: ${DEFAULT-VALUE}.")
  private String prefix = "floatvalve-latency";

  @Option(
      names = "--out",
      paramLabel = "FILE",
      description =
          "The page. A log for each rate is written beside it. Default: ${DEFAULT-VALUE}.")
  private Path out = Path.of("report.html");

  @Option(names = "--csv", paramLabel = "FILE", description = "Also writes the numbers as CSV.")
  private @Nullable Path csv;

  @Option(names = "--title", paramLabel = "TEXT", description = "The heading of the page.")
  private @Nullable String title;

  @Override
  public Integer call() throws IOException, InterruptedException, ExecutionException {
    rates = rates.stream().sorted().distinct().toList();
    checkOptions();
    OutputFile.PAGE.prepare(out);
    if (csv != null) {
      OutputFile.CSV.prepare(csv);
    }
    PrintWriter err = command.commandLine().getErr();
    ProblemEvents problems = new ProblemEvents();
    List<LatencyResult> results = new ArrayList<>();
    try (TemporaryDestination destination =
        new TemporaryDestination(broker, broker.open(problems, null), prefix, queueType, err)) {
      LatencyRun run =
          new LatencyRun(
              destination, problems, new Progress(err), bytes, Duration.ofSeconds(drain));
      print("Measuring on the " + destination.kind() + " " + destination.name());
      run.warmUp(rates.get(0), warmUp);
      for (int rate : rates) {
        LatencyResult result = run.measure(rate, seconds, logOf(rate));
        results.add(result);
        printResult(result);
        writePage(destination, results); // after each rate, so that Ctrl-C keeps the earlier ones
        writeCsv(results);
        if (!result.counts().isComplete()) {
          break;
        }
      }
    }
    List<String> failures = failures(results);
    failures.forEach(err::println);
    print("The results are in " + out);
    return failures.isEmpty() ? 0 : 1;
  }

  private void checkOptions() {
    checkRange("--seconds", seconds, 1, MAX_SECONDS);
    checkRange("--warmup", warmUp, 0, MAX_SECONDS);
    checkRange("--drain", drain, 1, MAX_SECONDS);
    checkRange("--size", bytes, Schedule.MIN_BYTES, 16 << 20);
    checkRange("The number of rates", rates.size(), 1, 100);
    rates.forEach(rate -> checkRange("--rate", rate, 1, MAX_MESSAGES / Math.max(seconds, warmUp)));
    if (broker.isPulsar()
        && command.commandLine().getParseResult().hasMatchedOption("--queue-type")) {
      throw new ParameterException(command.commandLine(), "--queue-type is only for RabbitMQ");
    }
  }

  private void checkRange(String name, int value, int min, int max) {
    if (value < min || value > max) {
      throw new ParameterException(
          command.commandLine(), name + " must be from " + min + " to " + max + ", was " + value);
    }
  }

  private Path logOf(int rate) {
    return Path.of(out.toString().replaceFirst("\\.\\w+$", "-" + rate + ".hlog"));
  }

  private List<String> failures(List<LatencyResult> results) {
    List<String> failures = new ArrayList<>();
    for (LatencyResult result : results) {
      String at = "At " + Html.count(result.rate()) + "/s, ";
      double p99 = result.latency().millisAt(99);
      if (p99 > maxP99) {
        failures.add(
            "%sp99 is %s ms, above the limit of %s ms."
                .formatted(at, Html.millis(p99), Html.millis(maxP99)));
      }
      if (!result.counts().isComplete()) {
        failures.add(
            at
                + "not all messages were confirmed and handled in time."
                + (results.size() < rates.size() ? " Higher rates were left out." : ""));
      }
    }
    return failures;
  }

  private void writePage(TemporaryDestination destination, List<LatencyResult> results)
      throws IOException {
    Page page =
        new Page(
            Objects.requireNonNullElse(
                title, "Latency of " + (broker.isPulsar() ? "Pulsar" : "RabbitMQ")));
    page.paragraph(
        "soft",
        String.format(
            Locale.ROOT,
            "One %s · messages of %,d bytes · %,d s for each rate · %s",
            destination.kind(),
            bytes,
            seconds,
            Html.date(results.get(0).recording().span().start())));
    failures(results).forEach(failure -> page.paragraph("bad", failure));
    new RatesPage(results).addTo(page);
    page.write(
        out,
        "The latency of a message starts at its planned send time. So a stall counts for each message that was due during it."
            + " Transit starts at a timestamp in whole milliseconds, so it is up to 1 ms too long.");
  }

  private void writeCsv(List<LatencyResult> results) throws IOException {
    if (csv != null) {
      CsvTable table = new CsvTable();
      results.forEach(result -> table.add(String.valueOf(result.rate()), result.recording()));
      table.write(csv);
    }
  }

  private void printResult(LatencyResult result) {
    Series latency = result.latency();
    print(
        String.format(
            Locale.ROOT,
            "%,d/s %s: p50 %s ms, p99 %s ms, max %s ms",
            result.rate(),
            result.verdict(),
            Html.millis(latency.millisAt(50)),
            Html.millis(latency.millisAt(99)),
            Html.millis(latency.millisAt(100))));
    result.notes().forEach(note -> print("  " + note));
    if (!result.keptUp()) {
      Summary.of(result.recording()).lines().stream()
          .filter(line -> !line.isEmpty())
          .forEach(line -> print("  " + line));
    }
  }

  private void print(String line) {
    command.commandLine().getOut().println(Terminal.safe(line));
  }
}
