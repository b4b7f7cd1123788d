package io.floatvalve.faults;

import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.testkit.PulsarNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs {@code floatvalve latency} on a private broker. */
@Command(
    name = "latency",
    description =
        "Publishes messages at a fixed rate, measures their latencies, and writes an HTML page and"
            + " HdrHistogram logs.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
final class LatencyCommand implements Callable<Integer> {
  @Option(names = "--broker", description = "The broker to test: ${COMPLETION-CANDIDATES}.")
  private BrokerType broker = BrokerType.RABBIT;

  @Option(names = "--rate", description = "The number of messages published per second.")
  private int rate = 5_000;

  @Option(names = "--seconds", description = "The number of seconds in which to measure.")
  private int seconds = 30;

  @Option(names = "--out", description = "The folder for the HTML page and the logs.")
  private Path out = Path.of("target", "latency");

  @Override
  public Integer call() throws Exception {
    Files.createDirectories(out);
    try (Broker started =
        broker == BrokerType.RABBIT
            ? RabbitBroker.start(1)
            : PulsarBroker.start(PulsarNode.DEFAULT_DISPATCH)) {
      return measure(started.name(), started.address());
    }
  }

  private int measure(String name, String uri) throws Exception {
    String time =
        DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss-SSS")
            .format(LocalDateTime.now(ZoneId.systemDefault()));
    int code =
        io.floatvalve.cli.Main.run(
            Map.of(),
            "latency",
            uri,
            "--title=" + name,
            "--rate=" + rate,
            "--seconds=" + seconds,
            "--warmup=" + seconds / 10,
            "--drain=60",
            "--out=" + out.resolve("report.html"));
    // With the time in its name, the next run does not replace the log.
    Path log = out.resolve("report-" + rate + ".hlog");
    if (Files.exists(log)) {
      Files.move(log, out.resolve("latency-" + time + ".hlog"));
    }
    return code;
  }
}
