package io.floatvalve.faults;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.floatvalve.faults.backlog.GrowingPrefetchScenario;
import io.floatvalve.faults.backlog.NodeCrashesScenario;
import io.floatvalve.faults.backlog.PausedBatchesScenario;
import io.floatvalve.faults.backlog.PausedInstanceScenario;
import io.floatvalve.faults.books.BooksScenario;
import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.deployments.DeploymentsScenario;
import io.floatvalve.faults.heap.SmallHeapScenario;
import io.floatvalve.faults.load.Load;
import io.floatvalve.faults.load.LoadScenario;
import io.floatvalve.faults.load.LoadSetup;
import io.floatvalve.faults.load.PulsarLoadSetup;
import io.floatvalve.faults.load.RabbitLoadSetup;
import io.floatvalve.faults.partial.PulsarPartialScenario;
import io.floatvalve.faults.partial.RabbitPartialScenario;
import io.floatvalve.faults.run.Run;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.faults.setups.PulsarSetupsScenario;
import io.floatvalve.faults.setups.RabbitSetupsScenario;
import io.floatvalve.faults.soak.IdleScenario;
import io.floatvalve.faults.soak.SteadyScenario;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that starts a {@link Run} of a scenario. */
@Command(
    name = "testing/faults/run",
    description =
        "Starts a broker, runs a scenario on it, and checks what becomes of each message.",
    footer = {
      "",
      "Typical runs:",
      "  faults --messages 100000 [--nodes 3] [--process]",
      "  setups --episodes 100",
      "  setups --only 7 --repeat 10       repeats an episode that has failed",
      "  deployments --episodes 60",
      "  growing_prefetch --episodes 10",
      "  node_crashes --episodes 10",
      "  paused_instance --episodes 24 --parallel 6",
      "  paused_batches --episodes 6",
      "  partial --episodes 50             a network partition needs root and nftables",
      "  books --episodes 20               needs the databases: see testing/bin/install-*",
      "  idle --seconds 300",
      "  small_heap                        needs Linux and taskset",
      "  steady --minutes 70",
      "  latency --rate 5000               tries the command floatvalve latency",
      "",
      "To test a release instead of this build, set JARS to the folder with its jars."
    },
    mixinStandardHelpOptions = true,
    showDefaultValues = true,
    subcommands = LatencyCommand.class)
final class Main implements Callable<Integer> {
  @CommandLine.Spec private CommandLine.Model.@Nullable CommandSpec spec;

  @CommandLine.Parameters(arity = "0..1", description = "One of ${COMPLETION-CANDIDATES}.")
  private @Nullable ScenarioName scenario;

  @Option(names = "--broker", description = "The broker to test: ${COMPLETION-CANDIDATES}.")
  private BrokerType broker = BrokerType.RABBIT;

  @Option(
      names = "--database",
      split = ",",
      description = "The databases that the episodes use in turn.")
  private List<BooksScenario.Database> databases =
      new ArrayList<>(List.of(BooksScenario.Database.values()));

  @Option(names = "--messages", description = "The run publishes at least this number of messages.")
  private long messages = 1_000_000;

  @Option(names = "--faults", description = "The run causes at least this number of faults.")
  private int faults = 1;

  @Option(
      names = "--seed",
      description = "The random seed for the settings, the messages and the faults.")
  private long seed = 1;

  @Option(names = "--rate", description = "The maximum number of messages published per second.")
  private int rate = 5_000;

  @Option(
      names = "--seconds",
      description =
          "How long an episode publishes (default: 40) or is idle (default: 300), or an outage lasts (default: 60).")
  private @Nullable Integer seconds;

  @Option(
      names = "--log",
      description =
          "Adds a line for each episode to this file. If it exists, the run continues after the last episode in it.")
  private @Nullable Path log;

  @Option(
      names = "--episodes",
      description = "The number of episodes. Default: 100, or for faults as many as needed.")
  private @Nullable Integer episodes;

  @Option(names = "--only", split = ",", description = "Runs only the episodes with these numbers.")
  private List<Integer> only = new ArrayList<>();

  @Option(
      names = "--repeat",
      description = "How often each episode runs, to find a rare violation.")
  private int repeat = 1;

  @Option(
      names = "--parallel",
      description =
          "The number of episodes that run at once. Default: 16, 30 for partial, 6 for deployments.")
  private @Nullable Integer parallel;

  @Option(
      names = "--process",
      description =
          "Publishes and handles messages in a separate process. The faults kill it, pause it, or"
              + " use up its threads, file descriptors or heap.")
  private boolean inProcess;

  @Option(
      names = "--nodes",
      description = "The number of RabbitMQ nodes. Several nodes form a cluster.")
  private int nodes = 1;

  @Option(
      names = "--fault",
      description = "The name of the only fault to cause. Repeat the option for several faults.")
  private List<String> faultNames = new ArrayList<>();

  @Option(
      names = "--no-broker-duplicates",
      description =
          "Keeps a busy Pulsar broker from sending a message twice, which the run would report as a violation.")
  private boolean noBrokerDuplicates;

  @Option(names = "--minutes", description = "How long the steady load runs.")
  private int minutes = 60;

  private Main() {}

  public static void main(String[] args) {
    System.exit(run(args));
  }

  /**
   * Runs the command. Returns the exit code: 0 for success, 1 if the test has found a violation or
   * has failed, 2 for wrong arguments.
   */
  static int run(String... args) {
    return new CommandLine(new Main())
        .setCaseInsensitiveEnumValuesAllowed(true)
        .setUsageHelpAutoWidth(true)
        .execute(args);
  }

  @Override
  public Integer call() throws Exception {
    ScenarioName name = checkOptions();
    int count = requireNonNullElse(episodes, name.defaultEpisodes());
    int atOnce = requireNonNullElse(parallel, name.defaultParallel);
    require(
        count > 0 && repeat > 0 && atOnce > 0 && minutes > 0,
        "--episodes, --repeat, --parallel and --minutes must be at least 1");
    boolean openEnded = name == ScenarioName.FAULTS && only.isEmpty();
    require(!openEnded || repeat == 1, "With faults, --repeat needs --only");
    try (Scenario started = start(name, atOnce)) {
      Run run = new Run(started, seed, System.out);
      boolean passed =
          openEnded ? run.runUntil(count, messages, faults, log) : run.run(numbers(count), atOnce);
      return passed ? 0 : 1;
    }
  }

  private ScenarioName checkOptions() {
    require(scenario != null, "Name a scenario");
    ScenarioName name = requireNonNull(scenario);
    for (var option : requireNonNull(spec).commandLine().getParseResult().matchedOptions()) {
      require(
          name.options().contains(option.longestName()),
          name + " has no " + option.longestName() + ". Its options are " + name.options());
    }
    require(seconds == null || seconds >= 0, "--seconds must not be negative");
    return name;
  }

  private void require(boolean condition, String problem) {
    if (!condition) {
      throw new CommandLine.ParameterException(requireNonNull(spec).commandLine(), problem);
    }
  }

  private List<Integer> numbers(int count) {
    List<Integer> once =
        only.isEmpty()
            ? IntStream.rangeClosed(1, count).boxed().toList()
            : only.stream().distinct().toList();
    return Collections.nCopies(repeat, once).stream().flatMap(List::stream).toList();
  }

  private Scenario start(ScenarioName name, int atOnce) throws IOException {
    boolean rabbit = broker == BrokerType.RABBIT;
    return switch (name) {
      case FAULTS -> {
        int time = requireNonNullElse(seconds, 40);
        Load load = new Load(rate * time, Duration.ofSeconds(time), faultNames, System.out);
        LoadSetup setup =
            rabbit ? new RabbitLoadSetup(nodes) : new PulsarLoadSetup(!noBrokerDuplicates);
        yield new LoadScenario(setup, load, inProcess);
      }
      case SETUPS -> rabbit ? new RabbitSetupsScenario() : new PulsarSetupsScenario(seed, atOnce);
      case PARTIAL ->
          rabbit ? new RabbitPartialScenario(seed) : new PulsarPartialScenario(seed, atOnce);
      case DEPLOYMENTS -> new DeploymentsScenario(broker);
      case GROWING_PREFETCH -> new GrowingPrefetchScenario();
      case NODE_CRASHES -> new NodeCrashesScenario();
      case PAUSED_INSTANCE -> new PausedInstanceScenario();
      case PAUSED_BATCHES -> new PausedBatchesScenario();
      case BOOKS -> new BooksScenario(broker, databases);
      case IDLE -> new IdleScenario(broker, requireNonNullElse(seconds, 300));
      case SMALL_HEAP -> new SmallHeapScenario(broker, requireNonNullElse(seconds, 60));
      case STEADY -> new SteadyScenario(minutes);
    };
  }
}
