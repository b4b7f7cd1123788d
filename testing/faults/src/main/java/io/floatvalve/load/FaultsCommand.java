package io.floatvalve.load;

import io.floatvalve.testkit.PulsarNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that starts a {@link FaultRun}. */
@Command(
    name = "faults",
    description =
        "Publishes and handles messages while connections, queues and the broker fail, and checks"
            + " that no message is lost. A run consists of episodes with different settings.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
final class FaultsCommand implements Callable<Integer> {
  @Option(names = "--broker", description = "The broker to test: ${COMPLETION-CANDIDATES}.")
  private BrokerType broker = BrokerType.RABBIT;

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

  @Option(names = "--seconds", description = "The number of seconds in which an episode publishes.")
  private int seconds = 40;

  @Option(
      names = "--log",
      description =
          "Adds a line for each episode to this file. If it exists, the run continues after the last episode in it.")
  private @Nullable Path log;

  @Option(names = "--episode", description = "Runs only the episode with this number.")
  private @Nullable Integer episode;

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
  private List<String> only = new ArrayList<>();

  @Option(
      names = "--no-broker-duplicates",
      description =
          "Keeps a busy Pulsar broker from sending a message twice, which the run would report as a violation.")
  private boolean noBrokerDuplicates;

  @Override
  public Integer call() throws Exception {
    try (TestBroker started =
        switch (broker) {
          case RABBIT -> new RabbitTestBroker(nodes);
          case PULSAR ->
              noBrokerDuplicates
                  ? new PulsarTestBroker()
                  : new PulsarTestBroker(PulsarNode.DEFAULT_DISPATCH);
        }) {
      FaultRun run =
          new FaultRun(
              started, inProcess, seed, rate * seconds, Duration.ofSeconds(seconds), System.out);
      boolean passed =
          episode == null
              ? run.run(messages, faults, log, only)
              : run.runEpisode(episode, only).violations() == 0;
      return passed ? 0 : 1;
    }
  }
}
