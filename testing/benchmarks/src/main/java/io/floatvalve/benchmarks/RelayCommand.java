package io.floatvalve.benchmarks;

import io.floatvalve.benchmarks.RelayTrial.Contestant;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.SpringPulsar;
import io.floatvalve.benchmarks.library.SpringRabbit;
import io.floatvalve.benchmarks.library.Usage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that compares services which pass each message of a backlog on to another queue. */
@Command(
    name = "relay",
    description = {
      "Measures a service that publishes each message that it consumes.",
      "Here, the default of --rounds is 3."
    },
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
final class RelayCommand implements Callable<Integer> {
  /** Pulsar gets a larger backlog, because its batches make it faster. */
  private static final int PULSAR_FACTOR = 5;

  @Option(
      names = "--broker",
      split = ",",
      defaultValue = "rabbit,pulsar",
      description = "The brokers: ${COMPLETION-CANDIDATES}.")
  private List<Broker.Kind> kinds = new ArrayList<>();

  @Option(
      names = "--round-trip",
      split = ",",
      defaultValue = "0,20",
      description = "The round-trip times to the broker, in milliseconds.")
  private List<Integer> roundTrips = new ArrayList<>();

  @Option(
      names = "--millis",
      description = "The longest time that a run is measured. Its warm-up takes up to half of it.")
  private int millis = 1_500;

  @Option(names = "--write", description = "Writes the results into docs/benchmarks.md.")
  private boolean write;

  @CommandLine.Spec
  private CommandLine.Model.CommandSpec spec = CommandLine.Model.CommandSpec.create();

  @Override
  public Integer call() throws Exception {
    int rounds = InheritedOptions.value(spec, "--rounds", 3);
    int messages = InheritedOptions.value(spec, "--messages", 60_000);
    checkOptions(rounds, messages);
    StringBuilder tables = new StringBuilder(setUp(rounds, messages));
    for (Broker.Kind kind : kinds) {
      int backlog = kind == Broker.Kind.PULSAR ? PULSAR_FACTOR * messages : messages;
      try (Brokers brokers = new Brokers(1, List.of("managedLedgerCacheSizeMB=200"))) {
        for (int roundTrip : roundTrips) {
          var trial =
              new RelayTrial(
                  brokers.get(kind),
                  Duration.ofMillis(roundTrip),
                  backlog,
                  Duration.ofMillis(millis));
          Comparison<Contestant> comparison = contestants(kind);
          comparison.measureClients(rounds, trial::run);
          String title = kind.title + (roundTrip == 0 ? ", nearby" : ", " + roundTrip + " ms away");
          comparison.print(title);
          tables.append(Report.titledTable(title, comparison));
        }
      }
    }
    System.out.print("\n" + tables);
    if (write) {
      new ResultsSection("relay").replace(Path.of("docs/benchmarks.md"), tables.toString());
    }
    return 0;
  }

  static Comparison<Contestant> contestants(Broker.Kind kind) {
    boolean pulsar = kind == Broker.Kind.PULSAR;
    String plain = pulsar ? "Pulsar's client" : "amqp-client";
    RelayTrial.Connect client = address -> Library.plain(address, new Usage().acknowledgeSooner());
    RelayTrial.Connect spring =
        address ->
            pulsar ? new SpringPulsar(address, false) : SpringRabbit.forTopSpeed(address, false);
    RelayTrial.Connect floatvalve =
        address -> new FloatvalveLibrary(address.connect(), new Usage());
    return new Comparison<>(plain + ", pipelined", new Contestant(client, Library::relayPipelined))
        .addSecondReference(plain + ", waiting", new Contestant(client, Library::relay))
        .add(
            pulsar ? "spring-pulsar, waiting" : "spring-rabbit, waiting",
            new Contestant(spring, Library::relay))
        .add("Floatvalve", new Contestant(floatvalve, Library::relay));
  }

  private void checkOptions(int rounds, int messages) {
    CommandLine line = spec.commandLine();
    CommandLine.ParseResult given = line.getParseResult();
    if (rounds < 1 || messages < 1 || millis < 1 || roundTrips.stream().anyMatch(ms -> ms < 0)) {
      throw new CommandLine.ParameterException(
          line,
          "--rounds, --messages and --millis must be at least 1, and --round-trip at least 0");
    }
    if (write && (given.hasMatchedOption("--broker") || given.hasMatchedOption("--round-trip"))) {
      throw new CommandLine.ParameterException(
          line, "--write needs the whole run. Leave out --broker and --round-trip.");
    }
  }

  private String setUp(int rounds, int messages) {
    return String.format(
        Locale.ROOT,
        "Rounds: %d. The backlog had %,d messages on RabbitMQ and %,d on Pulsar."
            + " Each rate was measured for up to %,d ms.\n",
        rounds,
        messages,
        PULSAR_FACTOR * messages,
        millis);
  }
}
