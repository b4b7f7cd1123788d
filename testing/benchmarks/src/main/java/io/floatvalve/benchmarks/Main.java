package io.floatvalve.benchmarks;

import static picocli.CommandLine.ScopeType.INHERIT;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.compare.CompareCommand;
import io.floatvalve.benchmarks.distance.DistanceCommand;
import io.floatvalve.benchmarks.fleet.FleetCommand;
import io.floatvalve.benchmarks.flow.FlowCommand;
import io.floatvalve.benchmarks.incidents.IncidentsCommand;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.ReactorRabbit;
import io.floatvalve.benchmarks.library.SpringPulsar;
import io.floatvalve.benchmarks.library.SpringRabbit;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.benchmarks.quota.QuotaCommand;
import io.floatvalve.benchmarks.ways.WaysCommand;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Compares Floatvalve with other libraries, on brokers that this program starts for itself. */
@Command(
    name = "testing/benchmarks/run",
    description = "Compares Floatvalve with other libraries on private brokers.",
    subcommands = {
      CompareCommand.class,
      IncidentsCommand.class,
      FlowCommand.class,
      FleetCommand.class,
      DistanceCommand.class,
      RelayCommand.class,
      QuotaCommand.class,
      WaysCommand.class
    },
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
final class Main {
  private static final int SIZE = 100;
  private static final int PACED_SECONDS = 4;

  @Option(
      names = "--messages",
      description = "The number of messages in each run.",
      scope = INHERIT)
  private int messages = 60_000;

  @Option(
      names = "--rounds",
      description = "The number of runs with each library.",
      scope = INHERIT)
  private int rounds = 9;

  @Option(
      names = "--bulk-millis",
      description = "The shortest time of a run of bulk publishing.",
      scope = INHERIT)
  private int bulkMillis = 1_500;

  private int queues;

  public static void main(String[] args) {
    System.exit(new CommandLine(new Main()).execute(args));
  }

  @Command(description = "Publishes and consumes with each library, and writes the report.")
  int all(
      @Option(
              names = "--broker",
              defaultValue = "both",
              description = "The broker: rabbit, pulsar or both.")
          String broker)
      throws Exception {
    Report report = new Report(messages, SIZE, rounds, bulkMillis);
    measureBulk(
        report,
        broker,
        new BulkOptions(rounds, Duration.ofMillis(bulkMillis), Pattern.compile(""), false, false));
    if (!broker.equals("pulsar")) {
      measureRabbit(report);
    }
    if (!broker.equals("rabbit")) {
      messages *= Report.PULSAR_FACTOR;
      measurePulsar(report);
    }
    report.write(Path.of("docs"));
    return 0;
  }

  @Command(description = "Measures only bulk publishing, with more cases, and prints the tables.")
  int bulk(
      @Option(names = "--broker", defaultValue = "both", description = "rabbit, pulsar or both.")
          String broker,
      @Option(
              names = "--filter",
              defaultValue = "",
              description = "A regular expression for the titles of the cases.")
          Pattern filter,
      @Option(
              names = "--threads",
              description = "Prints the CPU time for each message by thread name.")
          boolean byThread)
      throws Exception {
    Report report = new Report(messages, SIZE, rounds, bulkMillis);
    measureBulk(
        report,
        broker,
        new BulkOptions(rounds, Duration.ofMillis(bulkMillis), filter, true, byThread));
    System.out.print(report.bulkTables());
    return 0;
  }

  private void measureBulk(Report report, String broker, BulkOptions options) throws Exception {
    if (!broker.equals("pulsar")) {
      try (RabbitNode node = RabbitNode.start();
          RabbitBulk bulk = new RabbitBulk(node.uri(), options)) {
        bulk.measure(report);
      }
    }
    if (!broker.equals("rabbit")) {
      try (PulsarNode node = PulsarBrokers.startInMemory();
          PulsarBulk bulk = new PulsarBulk(node, options)) {
        bulk.measure(report);
      }
    }
  }

  private void measureRabbit(Report report) throws Exception {
    try (RabbitNode node = RabbitNode.start();
        Library plain = Library.plain(direct(node.uri()), new Usage());
        Library spring = SpringRabbit.forTopSpeed(direct(node.uri()), false);
        Library tunedSpring = SpringRabbit.forTopSpeed(direct(node.uri()), true);
        Library reactor = new ReactorRabbit(node.uri());
        RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      Library floatvalve = new FloatvalveLibrary(messaging, new Usage());
      for (Report.Case each : Report.Case.values()) {
        Comparison<Library> comparison =
            new Comparison<Library>("amqp-client", plain).add("spring-rabbit", spring);
        if (each == Report.Case.CONSUME) {
          comparison.add("spring-rabbit, tuned", tunedSpring);
        }
        comparison.add("reactor-rabbitmq", reactor).add("Floatvalve", floatvalve);
        report.add("RabbitMQ", each, compareClients(comparison, each, plain, messaging::declare));
      }
    }
  }

  private void measurePulsar(Report report) throws Exception {
    try (PulsarNode node = PulsarBrokers.start();
        Library spring = new SpringPulsar(direct(node.serviceUrl()), false);
        Library tunedSpring = new SpringPulsar(direct(node.serviceUrl()), true);
        Library plain = Library.plain(direct(node.serviceUrl()), new Usage());
        Library tunedPlain =
            Library.plain(direct(node.serviceUrl()), new Usage().acknowledgeSooner());
        PulsarMessaging messaging = PulsarMessaging.create(node.serviceUrl())) {
      for (Report.Case each : Report.Case.values()) {
        Comparison<Library> comparison =
            new Comparison<Library>("Pulsar's client", plain).add("spring-pulsar", spring);
        if (each == Report.Case.CONSUME) {
          comparison.add("spring-pulsar, tuned", tunedSpring);
          comparison.add("Pulsar's client, tuned", tunedPlain);
        }
        comparison.add("Floatvalve", new FloatvalveLibrary(messaging, new Usage()));
        Consumer<String> declare =
            topic -> messaging.declareSubscription(topic, Broker.SUBSCRIPTION);
        report.add("Pulsar", each, compareClients(comparison, each, plain, declare));
      }
    }
  }

  private Comparison<Library> compareClients(
      Comparison<Library> comparison, Report.Case what, Library plain, Consumer<String> declare)
      throws Exception {
    int measured = what == Report.Case.LATENCY ? Math.min(rounds, 3) : rounds;
    comparison.measureClients(measured, client -> run(client, what, plain, declare));
    comparison.print(what.title);
    return comparison;
  }

  private Progress run(Library client, Report.Case what, Library plain, Consumer<String> declare)
      throws Exception {
    String queue = "benchmark-" + queues++;
    declare.accept(queue);
    int count =
        switch (what) {
          case PUBLISH -> messages;
          case CONSUME -> client.messagesToConsume(messages);
          case LATENCY -> Report.PACED_RATE * PACED_SECONDS;
        };
    Progress published = new Progress(count, what == Report.Case.LATENCY ? Report.PACED_RATE : 0);
    (what == Report.Case.CONSUME ? plain : client).publish(queue, new byte[SIZE], published);
    Progress consumed = new Progress(count, 0);
    (what == Report.Case.CONSUME ? client : plain).consume(queue, consumed); // empties the queue
    return what == Report.Case.CONSUME ? consumed : published;
  }

  private static Address direct(String url) {
    return new Address(url, null);
  }
}
