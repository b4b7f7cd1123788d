package io.floatvalve.benchmarks;

import io.floatvalve.benchmarks.compare.CompareCommand;
import io.floatvalve.benchmarks.fleet.FleetCommand;
import io.floatvalve.benchmarks.flow.FlowCommand;
import io.floatvalve.benchmarks.incidents.IncidentsCommand;
import io.floatvalve.benchmarks.quota.QuotaCommand;
import io.floatvalve.benchmarks.ways.WaysCommand;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Compares Floatvalve with other libraries, on brokers that this program starts for itself. */
@Command(
    name = "testing/benchmarks/run",
    description = "Compares Floatvalve with other libraries on private brokers.",
    subcommands = {
      WaysCommand.class,
      FleetCommand.class,
      FlowCommand.class,
      QuotaCommand.class,
      CompareCommand.class,
      IncidentsCommand.class
    },
    mixinStandardHelpOptions = true)
final class Main {
  private Main() {}

  public static void main(String[] args) {
    System.exit(new CommandLine(new Main()).execute(args));
  }
}
