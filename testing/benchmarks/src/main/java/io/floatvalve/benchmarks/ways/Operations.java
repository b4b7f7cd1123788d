package io.floatvalve.benchmarks.ways;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.DeadLetters;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.cli.Main;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The runs that do what an operator does with dead letters. */
final class Operations {
  private static final Pattern RESULT = Pattern.compile("(\\d+) dead letters?\\.");

  private Operations() {}

  static Progress replay(Trial trial) throws Exception {
    DeadLetters all = trial.connect().deadLetters(trial.task.target());
    DeadLetters letters = trial.address.isPulsar() ? all.subscription(Broker.SUBSCRIPTION) : all;
    Progress progress = trial.progress();
    letters
        .listener(
            new DeadLetters.Listener() {
              @Override
              public void replayed(String destination) {
                progress.countMessage();
              }
            })
        .replay();
    progress.awaitAllMessages();
    return progress;
  }

  static Progress list(Trial trial) throws Exception {
    return command(trial, "list");
  }

  static Progress delete(Trial trial) throws Exception {
    Path folder = Files.createTempDirectory("floatvalve-ways-");
    Path backup = folder.resolve("deleted.jsonl");
    trial.closeLater(() -> Files.delete(folder));
    trial.closeLater(() -> Files.deleteIfExists(backup));
    return command(trial, "delete", "--yes", "--save", backup.toString());
  }

  /** The command runs in this JVM, so its time includes connecting, but not the start of Java. */
  private static Progress command(Trial trial, String name, String... options) throws Exception {
    List<String> args =
        new ArrayList<>(List.of("dead-letters", name, trial.address.url(), trial.task.target()));
    args.addAll(List.of(options));
    if (trial.address.isPulsar()) {
      args.addAll(List.of("--subscription", Broker.SUBSCRIPTION));
    }
    return Progress.of(trial.messages, () -> runCommand(args));
  }

  /** Returns the number of dead letters that the command reports. */
  private static int runCommand(List<String> args) {
    PrintStream out = System.out;
    PrintStream err = System.err;
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    int exitCode;
    try (PrintStream captured = new PrintStream(output, true, UTF_8)) {
      System.setOut(captured);
      System.setErr(captured);
      exitCode = Main.run(Map.of(), args.toArray(String[]::new));
    } finally {
      System.setOut(out);
      System.setErr(err);
    }
    Matcher result = RESULT.matcher(output.toString(UTF_8));
    if (exitCode != 0 || !result.find()) {
      throw new IllegalStateException("The command has failed: " + output.toString(UTF_8));
    }
    return Integer.parseInt(result.group(1));
  }
}
