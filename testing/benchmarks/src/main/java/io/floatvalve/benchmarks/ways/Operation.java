package io.floatvalve.benchmarks.ways;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.cli.Main;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What an operator does with dead letters. A plain client then counts where the messages are. */
enum Operation {
  LIST,
  REPLAY,
  DELETE;

  /** Ends a slow run through the API, for each {@link #MESSAGES_IN_TIME} or fewer messages. */
  private static final Duration TIME = Duration.ofMillis(1_500);

  private static final int MESSAGES_IN_TIME = 5_000;
  private static final Pattern RESULT = Pattern.compile("(\\d+) dead letters?\\.");

  private static final class TimeIsUp extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  Progress throughApi(Trial trial) throws Exception {
    DeadLetters all = trial.connect().deadLetters(Failures.target(trial));
    DeadLetters letters = trial.address.isPulsar() ? all.subscription(Broker.SUBSCRIPTION) : all;
    return measure(trial, () -> applyInTime(trial, letters));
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
    Progress progress = measure(trial, () -> runCommand(args));
    Trial.requireCount("dead letters in the output", trial.messages, progress.measured());
    return progress;
  }

  private Progress measure(Trial trial, Callable<Integer> operation) throws Exception {
    Broker.Queue origin = trial.fill();
    Broker.Queue dead = Failures.prepareDeadLetters(trial);
    Progress progress = Progress.of(operation);
    int removed = this == LIST ? 0 : progress.measured();
    BitSet found = Failures.drain(dead);
    Trial.requireCount("remaining dead letters", trial.messages - removed, found.cardinality());
    if (this == REPLAY) {
      found.or(Failures.drain(origin));
      Trial.requireCount("replayed or remaining messages", trial.messages, found.cardinality());
    }
    return progress;
  }

  /** Returns how many dead letters were handled before the filter ended the operation. */
  private int applyInTime(Trial trial, DeadLetters letters) {
    long nanos = TIME.toNanos() * Math.max(1, trial.messages / MESSAGES_IN_TIME);
    long start = System.nanoTime();
    AtomicInteger selected = new AtomicInteger();
    Predicate<DeadLetter> inTime =
        letter -> {
          if (selected.get() > 0 && System.nanoTime() - start > nanos) {
            throw new TimeIsUp();
          }
          selected.incrementAndGet();
          return true;
        };
    try {
      Trial.requireCount("dead letters", trial.messages, apply(letters.filter(inTime)));
      return trial.messages;
    } catch (TimeIsUp e) {
      return selected.get();
    }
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
