package io.floatvalve.benchmarks.idle;

import static io.floatvalve.benchmarks.idle.IdleService.FLOATVALVE;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Compares an {@link IdleService} that uses Floatvalve with one that uses the plain client. */
@Command(
    name = "idle",
    description = "Measures the CPU time of idle consumers and publishers, and their start.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class IdleCommand implements Callable<Integer> {
  private static final List<String> LIBRARIES = List.of("plain", FLOATVALVE);

  private enum Row {
    RABBIT_30("RabbitMQ, 30 idle consumers and 30 publishers", 30),
    RABBIT_300("RabbitMQ, 300 of each", 300),
    DEAD_LETTERS("RabbitMQ, 300 of each, with dead-letter queues", 300),
    PULSAR_100("Pulsar, 100 of each", 100),
    START("starting 300 of each on RabbitMQ: the first time; later", 300);

    final String title;
    final int count;

    Row(String title, int count) {
      this.title = title;
      this.count = count;
    }

    List<String> names(String library) {
      return IntStream.range(0, count).mapToObj(i -> library + "-" + this + "-" + i).toList();
    }
  }

  private record Result(double startSeconds, double idlePercent) {}

  @Option(names = "--only", description = "The only row to measure: ${COMPLETION-CANDIDATES}.")
  private @Nullable Row only;

  @Option(names = "--wait", description = "The seconds between the start and the measurement.")
  private int waitSeconds = 90;

  @Option(names = "--seconds", description = "How long the CPU time is measured.")
  private int seconds = 15;

  @Option(names = "--threads", description = "Prints the CPU time by thread name.")
  private boolean byThread;

  @Option(names = "--write", description = "Writes the results into docs.")
  private boolean write;

  @Override
  public Integer call() throws Exception {
    if (seconds < 1 || waitSeconds < 0) {
      System.err.println("--seconds must be positive, and --wait must not be negative");
      return 2;
    }
    if (write && only != null) {
      System.err.println("--write needs all rows. Leave out --only");
      return 2;
    }
    StringBuilder table =
        new StringBuilder("| | plain client | Floatvalve |\n| --- | --- | --- |\n");
    for (Row row : only == null ? List.of(Row.values()) : List.of(only)) {
      List<String> cells = row == Row.PULSAR_100 ? onPulsar(row) : onRabbit(row);
      table.append("| ").append(row.title).append(" | ");
      table.append(String.join(" | ", cells)).append(" |\n");
    }
    System.out.print(table);
    if (write) {
      new ResultsSection("idle").replace(Path.of("docs/benchmarks.md"), table.toString());
    }
    return 0;
  }

  private List<String> onRabbit(Row row) throws Exception {
    List<String> cells = new ArrayList<>();
    try (RabbitNode node = RabbitNode.start()) {
      for (String library : LIBRARIES) {
        declare(node, row.names(library));
        cells.add(cell(row, library, node.uri()));
      }
    }
    return cells;
  }

  private static void declare(RabbitNode node, List<String> queues) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (Connection connection = factory.newConnection();
        Channel channel = connection.createChannel()) {
      for (String queue : queues) {
        channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", "classic"));
      }
    }
  }

  private List<String> onPulsar(Row row) throws Exception {
    List<String> cells = new ArrayList<>();
    try (PulsarNode node = PulsarNode.start()) {
      for (String library : LIBRARIES) {
        cells.add(cell(row, library, node.serviceUrl()));
      }
    }
    return cells;
  }

  private String cell(Row row, String library, String url) throws Exception {
    if (row != Row.START) {
      return String.format(
          Locale.ROOT, "%.1f %% of a core", run(row, library, url, seconds).idlePercent());
    }
    double first = run(row, library, url, 0).startSeconds();
    double later = run(row, library, url, 0).startSeconds();
    return String.format(Locale.ROOT, "%.1f s; %.1f s", first, later);
  }

  private Result run(Row row, String library, String url, int idleSeconds)
      throws IOException, InterruptedException {
    Process process =
        ChildJvm.of(IdleService.class, library, url, "" + waitSeconds, "" + idleSeconds)
            .arguments(List.of("" + byThread, "" + (row == Row.DEAD_LETTERS)))
            .arguments(row.names(library))
            .options("-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error")
            .start();
    try {
      for (String line; (line = process.inputReader(UTF_8).readLine()) != null; ) {
        if (line.startsWith(IdleService.RESULT)) {
          String[] words = line.split(" ", -1);
          return new Result(Double.parseDouble(words[1]), Double.parseDouble(words[2]));
        }
        System.out.println(line);
      }
      throw new IOException("The process of " + library + " has ended without a result");
    } finally {
      process.destroyForcibly().waitFor();
    }
  }
}
