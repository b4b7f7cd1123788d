package io.floatvalve.cli;

import io.floatvalve.DeadLetters;
import io.floatvalve.Messaging;
import java.io.PrintWriter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The subcommands of {@code floatvalve dead-letters}. */
@Command(name = "dead-letters", description = "Lists or replays dead letters.")
final class DeadLettersCommand {
  @Spec private CommandSpec command = CommandSpec.create();

  @Command(name = "list", description = "Counts dead letters by reason. All of them stay.")
  void list(
      @Mixin DeadLetterOptions options,
      @Option(
              names = "--messages",
              description = "Also prints each message, with the start of its payload.")
          boolean messages) {
    try (Messaging messaging = options.open()) {
      out().println("Found " + counted(summarize(options.select(messaging), messages)) + ".");
    }
  }

  @Command(name = "replay", description = "Sends dead letters back to the consumer that failed.")
  void replay(
      @Mixin DeadLetterOptions options,
      @Option(names = "--dry-run", description = "Only shows which dead letters are selected.")
          boolean dryRun) {
    try (Messaging messaging = options.open()) {
      DeadLetters letters = options.select(messaging);
      out()
          .println(
              dryRun
                  ? "Selected " + counted(summarize(letters, false)) + ", and replayed none."
                  : "Replayed " + counted(letters.replay()) + ".");
    }
  }

  private long summarize(DeadLetters letters, boolean messages) {
    DeadLetterSummary summary = new DeadLetterSummary();
    long count =
        letters.forEach(
            letter -> {
              summary.add(letter);
              if (messages) {
                out().println(DeadLetterSummary.line(letter));
              }
            });
    summary.print(out());
    return count;
  }

  private static String counted(long count) {
    return count + (count == 1 ? " dead letter" : " dead letters");
  }

  private PrintWriter out() {
    return command.commandLine().getOut();
  }
}
