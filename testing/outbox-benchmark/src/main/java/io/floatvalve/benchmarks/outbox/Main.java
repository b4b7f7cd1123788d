package io.floatvalve.benchmarks.outbox;

import static java.util.stream.Collectors.joining;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.BufferedReader;
import java.io.File;
import java.sql.Connection;
import java.sql.Statement;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Starts a database and a broker, and then the JVMs of the contestants, one after the other. */
@Command(name = "testing/outbox-benchmark/run", mixinStandardHelpOptions = true)
public final class Main implements Callable<Integer> {
  private static final List<String> PULSAR_OPTIONS =
      List.of("-Xms1g", "-Xmx1g", "-XX:MaxDirectMemorySize=1g", "-XX:TieredStopAtLevel=4");

  enum Target {
    CLASSIC,
    QUORUM,
    PULSAR
  }

  @Parameters(paramLabel = "ROW", description = "${COMPLETION-CANDIDATES}. Default: all.")
  private Set<Row> rows;

  @Option(
      names = "--contestants",
      split = ",",
      description = "${COMPLETION-CANDIDATES}. Default: all.")
  private Set<Contestant> contestants;

  @Option(
      names = "--broker",
      description = "classic (default) or quorum for such a queue on RabbitMQ, or pulsar.")
  private Target broker = Target.CLASSIC;

  @Option(names = "--database", description = "postgresql (default) or mariadb.")
  private DatabaseProduct database = DatabaseProduct.POSTGRESQL;

  @Option(names = "--scale", description = "Multiplies all durations and counts. Default: 1.")
  private double scale = 1;

  private boolean failed;

  public static void main(String[] args) {
    System.exit(
        new CommandLine(new Main()).setCaseInsensitiveEnumValuesAllowed(true).execute(args));
  }

  @Override
  public Integer call() throws Exception {
    try (DatabaseNode server = DatabaseNode.start(database)) {
      if (broker == Target.PULSAR) {
        try (PulsarNode pulsar = PulsarNode.start(List.of(), PULSAR_OPTIONS)) {
          measure(server, pulsar.serviceUrl(), "Pulsar");
        }
      } else {
        try (RabbitNode rabbit = RabbitNode.start()) {
          measure(
              server, rabbit.uri(), "RabbitMQ " + rabbit.version() + ", " + queueType() + " queue");
        }
      }
    }
    return failed ? 1 : 0;
  }

  private void measure(DatabaseNode server, String brokerUrl, String brokerName) throws Exception {
    Table comparison = new Table();
    Table inbox = new Table();
    Table alone = new Table();
    for (Contestant contestant : Contestant.values()) {
      if (contestants == null || contestants.contains(contestant)) {
        runJvm(contestant, Row.Jvm.COMPARISON, server, brokerUrl, comparison);
        if (!contestant.isPeer()) {
          runJvm(contestant, Row.Jvm.INBOX, server, brokerUrl, inbox);
        }
      }
    }
    runJvm(Contestant.FLOATVALVE, Row.Jvm.ALONE, server, brokerUrl, alone);
    runJvm(Contestant.FLOATVALVE, Row.Jvm.SMALL_HEAP, server, brokerUrl, alone);
    try (Connection connection = server.connect()) {
      var about = connection.getMetaData();
      System.out.printf(
          "%s %d.%d. %s.%n",
          about.getDatabaseProductName(),
          about.getDatabaseMajorVersion(),
          about.getDatabaseMinorVersion(),
          brokerName);
    }
    comparison.print();
    inbox.print();
    alone.print();
  }

  private void runJvm(
      Contestant contestant, Row.Jvm jvm, DatabaseNode server, String brokerUrl, Table table)
      throws Exception {
    List<String> selected =
        EnumSet.allOf(Row.class).stream()
            .filter(row -> row.jvm == jvm && (rows == null || rows.contains(row)))
            .map(Row::name)
            .toList();
    if (selected.isEmpty()) {
      return;
    }
    long start = System.nanoTime();
    String name = "outbox_" + Long.toHexString(start);
    execute(server, "create database " + name);
    String heap = jvm == Row.Jvm.SMALL_HEAP ? "128m" : "1g";
    Process process =
        ChildJvm.of(Measurements.class, contestant.name(), server.url(name), brokerUrl, queueType())
            .arguments(List.of(Double.toString(scale)))
            .arguments(selected)
            .classPath(classPath(contestant))
            .options("-Xms" + heap, "-Xmx" + heap, "-XX:+ExitOnOutOfMemoryError")
            .options("-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
            // Spring Modulith logs an error for each event of a backlog.
            .options("-Dorg.slf4j.simpleLogger.log.org.springframework.modulith.events.config=off")
            .start();
    CompletableFuture.delayedExecutor((long) (10 * Math.max(1, scale)), TimeUnit.MINUTES)
        .execute(process::destroyForcibly);
    try (BufferedReader output = process.inputReader()) {
      output.lines().forEach(line -> collect(line, contestant, table));
    }
    boolean succeeded = process.waitFor() == 0;
    failed |= !succeeded;
    // Otherwise, its vacuum would slow the next contestant down.
    execute(server, "drop database " + name);
    System.err.printf(
        "%s %s after %.0f s%n",
        contestant, succeeded ? "has finished" : "HAS FAILED", Trials.secondsSince(start));
  }

  private static void collect(String line, Contestant contestant, Table table) {
    if (Figure.isFigure(line)) {
      Figure figure = Figure.parse(line);
      table.add(contestant, figure);
      System.err.println(contestant + ": " + figure.label() + ": " + Table.format(figure.value()));
    } else {
      System.err.println(line);
    }
  }

  private String queueType() {
    return broker == Target.QUORUM ? "quorum" : "classic";
  }

  private static String classPath(Contestant contestant) {
    return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
        .filter(contestant::needs)
        .collect(joining(File.pathSeparator));
  }

  private static void execute(DatabaseNode server, String sql) throws Exception {
    try (Connection connection = server.connect();
        Statement statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }
}
