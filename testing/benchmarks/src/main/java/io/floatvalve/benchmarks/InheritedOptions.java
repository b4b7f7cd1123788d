package io.floatvalve.benchmarks;

import picocli.CommandLine.Model.CommandSpec;

/** Reads the options of {@link Main} for which a command has a default of its own. */
public final class InheritedOptions {
  private InheritedOptions() {}

  /** The option may stand before or after the name of the command. */
  public static int value(CommandSpec command, String option, int otherwise) {
    int before =
        command.root().commandLine().getParseResult().matchedOptionValue(option, otherwise);
    return command.commandLine().getParseResult().matchedOptionValue(option, before);
  }
}
