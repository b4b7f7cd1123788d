package io.floatvalve.benchmarks.idle;

import static io.floatvalve.benchmarks.idle.Clients.FLOATVALVE;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.compare.Release;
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

/** Compares idle and quiet services that use Floatvalve with those that use the plain client. */
@Command(
    name = "idle",
    description = "Measures the CPU time of idle and quiet services, and their start.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class IdleCommand implements Callable<Integer> {
  private static final List<String> LIBRARIES = List.of(Clients.PLAIN, FLOATVALVE);

  private enum Row {
    RABBIT_30("RabbitMQ, 30 idle consumers and 30 publishers", 30),
    RABBIT_300("RabbitMQ, 300 of each", 300),
    DEAD_LETTERS("RabbitMQ, 300 of each, with dead-letter queues", 300),
    PULSAR_100("Pulsar, 100 of each", 100),
    START("starting 300 of each on RabbitMQ", 300),
    QUIET_RABBIT_10("RabbitMQ, 10 queues, 5 messages a second", 10, 5),
    QUIET_RABBIT_60("RabbitMQ, 60 queues, 20 a second", 60, 20),
    QUIET_PULSAR_10("Pulsar, 10 topics, 5 a second", 10, 5),
    QUIET_PULSAR_60("Pulsar, 60 topics, 20 a second", 60, 20);

    final String title;
    final int count;
    final int perSecond;

    Row(String title, int count) {
      this(title, count, 0);
    }

    Row(String title, int count, int perSecond) {
      this.title = title;
      this.count = count;
      this.perSecond = perSecond;
    }

    String line(String suffix, List<String> cells) {
      return "| " + title + suffix + " | " + String.join(" | ", cells) + " |\n";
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
  private int seconds = 30;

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
    StringBuilder idle = new StringBuilder();
    StringBuilder cpu = new StringBuilder();
    StringBuilder allocated = new StringBuilder();
    for (Row row : only == null ? List.of(Row.values()) : List.of(only)) {
      if (row.perSecond > 0) {
        System.out.println(row.title);
        QuietComparison.Cells cells = compareQuiet(row);
        cpu.append(row.line("", cells.cpu()));
        allocated.append(row.line("", cells.allocated()));
      } else if (row == Row.START) {
        idle.append(starts(row));
      } else {
        idle.append(row.line("", row == Row.PULSAR_100 ? onPulsar(row) : onRabbit(row)));
      }
    }
    show("idle", table("| | plain client | Floatvalve |\n| --- | --- | --- |\n", idle));
    show(
        "idle (quiet services)",
        table("CPU time, in % of a core:\n\n" + QuietComparison.HEADER, cpu)
            + table("\nAllocation, in MB/s:\n\n" + QuietComparison.HEADER, allocated));
    return 0;
  }

  private static String table(String header, CharSequence rows) {
    return rows.isEmpty() ? "" : header + rows;
  }

  private void show(String section, String tables) throws IOException {
    System.out.println(tables);
    if (write) {
      new ResultsSection(section).replace(Path.of("docs/benchmarks.md"), tables);
    }
  }

  private QuietComparison.Cells compareQuiet(Row row) throws Exception {
    var comparison =
        new QuietComparison(Release.build(Path.of("."), "last"), waitSeconds, seconds, byThread);
    if (row == Row.QUIET_PULSAR_10 || row == Row.QUIET_PULSAR_60) {
      try (PulsarNode node = PulsarNode.start()) {
        return comparison.run(node.serviceUrl(), row.perSecond, row::names);
      }
    }
    try (RabbitNode node = RabbitNode.start()) {
      return comparison.run(
          node.uri(),
          row.perSecond,
          side -> {
            declare(node, row.names(side), "quorum");
            return row.names(side);
          });
    }
  }

  private List<String> onRabbit(Row row) throws Exception {
    List<String> cells = new ArrayList<>();
    try (RabbitNode node = RabbitNode.start()) {
      for (String library : LIBRARIES) {
        declare(node, row.names(library), "classic");
        cells.add(cell(row, library, node.uri()));
      }
    }
    return cells;
  }

  private static void declare(RabbitNode node, List<String> queues, String type) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (Connection connection = factory.newConnection();
        Channel channel = connection.createChannel()) {
      for (String queue : queues) {
        channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", type));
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
    return String.format(
        Locale.ROOT, "%.1f %% of a core", run(row, library, url, seconds).idlePercent());
  }

  /** Returns a line for the first start, and one for a later start. */
  private String starts(Row row) throws Exception {
    List<String> first = new ArrayList<>();
    List<String> later = new ArrayList<>();
    try (RabbitNode node = RabbitNode.start()) {
      for (String library : LIBRARIES) {
        declare(node, row.names(library), "classic");
        first.add(startTime(row, library, node.uri()));
        later.add(startTime(row, library, node.uri()));
      }
    }
    return row.line(", the first time", first) + row.line(", later", later);
  }

  private String startTime(Row row, String library, String url) throws Exception {
    return String.format(Locale.ROOT, "%.1f s", run(row, library, url, 0).startSeconds());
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
      String[] words = ServiceOutput.awaitLine(library, process, IdleService.RESULT);
      return new Result(Double.parseDouble(words[1]), Double.parseDouble(words[2]));
    } finally {
      process.destroyForcibly().waitFor();
    }
  }
}
