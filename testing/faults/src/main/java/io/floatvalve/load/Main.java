package io.floatvalve.load;

import io.floatvalve.load.setups.IdleCommand;
import io.floatvalve.load.setups.SetupsCommand;
import io.floatvalve.load.setups.SteadyCommand;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The main class of the load tests. Each subcommand is a kind of load test. */
@Command(
    name = "testing/faults/run",
    description = "Starts a broker and tests Floatvalve with it under load.",
    mixinStandardHelpOptions = true,
    subcommands = {
      FaultsCommand.class,
      SetupsCommand.class,
      IdleCommand.class,
      SteadyCommand.class,
      LatencyCommand.class
    })
final class Main {
  private Main() {}

  public static void main(String[] args) {
    System.exit(run(args));
  }

  /**
   * Runs a subcommand. Returns the exit code: 0 for success, 1 if the test has found a violation or
   * has failed, 2 for wrong arguments.
   */
  static int run(String... args) {
    return new CommandLine(new Main())
        .setCaseInsensitiveEnumValuesAllowed(true)
        .setUsageHelpAutoWidth(true)
        .execute(args);
  }
}
