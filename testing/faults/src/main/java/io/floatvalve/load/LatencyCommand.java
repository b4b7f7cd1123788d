package io.floatvalve.load;

import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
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
    return switch (broker) {
      case RABBIT -> {
        try (RabbitNode node = RabbitNode.start()) {
          yield measure("RabbitMQ " + node.version(), node.uri());
        }
      }
      case PULSAR -> {
        try (PulsarNode node = PulsarNode.start(List.of(PulsarNode.DEFAULT_DISPATCH))) {
          yield measure("Pulsar", node.serviceUrl());
        }
      }
    };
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
