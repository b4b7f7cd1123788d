package io.floatvalve.load;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that starts a {@link LatencyRun}. */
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
        try (RabbitNode node = RabbitNode.start();
            Messaging messaging = RabbitMessaging.create(node.uri())) {
          yield measure("RabbitMQ " + node.version(), messaging);
        }
      }
      case PULSAR -> {
        try (PulsarNode node = PulsarNode.start(List.of(PulsarNode.DEFAULT_DISPATCH));
            Messaging messaging = PulsarMessaging.create(node.serviceUrl())) {
          yield measure("Pulsar", messaging);
        }
      }
    };
  }

  private int measure(String name, Messaging messaging) throws Exception {
    LatencyResult result =
        new LatencyRun(messaging, rate, Duration.ofSeconds(seconds)).run(out, System.out);
    Path page = out.resolve("report.html");
    Files.writeString(page, new ReportPage(name, rate, result).toHtml());
    System.out.println("The results are in " + page);
    return result.isComplete() ? 0 : 1;
  }
}
