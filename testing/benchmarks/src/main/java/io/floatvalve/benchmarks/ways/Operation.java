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
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What an operator does with dead letters. A plain client then counts where the messages are. */
enum Operation {
  LIST,
  REPLAY,
  DELETE;

  private static final Pattern RESULT = Pattern.compile("(\\d+) dead letters?\\.");

  Progress throughApi(Trial trial) throws Exception {
    DeadLetters all = trial.connect().deadLetters(Failures.target(trial));
    DeadLetters letters = trial.address.isPulsar() ? all.subscription(Broker.SUBSCRIPTION) : all;
    return measure(trial, () -> (int) apply(letters));
  }

  /** The command runs in this JVM, so its time includes connecting, but not the start of Java. */
  Progress throughCommand(Trial trial) throws Exception {
    List<String> args = new ArrayList<>(List.of("dead-letters", name().toLowerCase(Locale.ROOT)));
    args.addAll(List.of(trial.address.url(), Failures.target(trial)));
    if (trial.address.isPulsar()) {
      args.addAll(List.of("--subscription", Broker.SUBSCRIPTION));
    }
    if (this == DELETE) {
      Path folder = Files.createTempDirectory("floatvalve-ways-");
      Path backup = folder.resolve("deleted.jsonl");
      trial.closeLater(() -> Files.delete(folder));
      trial.closeLater(() -> Files.deleteIfExists(backup));
      args.addAll(List.of("--yes", "--save", backup.toString()));
    }
    return measure(trial, () -> runCommand(args));
  }

  private Progress measure(Trial trial, Callable<Integer> operation) throws Exception {
    Broker.Queue origin = trial.fill();
    Broker.Queue dead = Failures.prepareDeadLetters(trial);
    Progress progress = Progress.of(operation);
    Trial.requireCount("reported dead letters", trial.messages, progress.measured());
    Failures.requireMessages(dead, this == LIST ? trial.messages : 0);
    if (this == REPLAY) {
      Failures.requireMessages(origin, trial.messages);
    }
    return progress;
  }

  private long apply(DeadLetters letters) {
    return switch (this) {
      case LIST -> letters.forEach(letter -> {});
      case REPLAY -> letters.replay();
      case DELETE -> letters.delete(letter -> {});
    };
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
