package io.floatvalve.faults.run;

import static io.floatvalve.faults.ledger.Ledger.FAULTS;
import static io.floatvalve.faults.ledger.Ledger.PUBLISHED;

import io.floatvalve.faults.ledger.Ledger;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs the episodes of a scenario, with a report of each one and of the totals. */
public final class Run {
  /** Some episodes have no fault by design. So many in a row mean that episodes are too short. */
  private static final int MAX_EPISODES_WITHOUT_FAULT = 12;

  private final Scenario scenario;
  private final long seed;
  private final PrintStream out;
  private final Map<String, Integer> features = new TreeMap<>();
  private final Map<String, Long> totals = new TreeMap<>();
  private final List<Integer> violated = new ArrayList<>();
  private final Map<Integer, Integer> runs = new ConcurrentHashMap<>();
  private int finished;
  private volatile boolean threw;

  public Run(Scenario scenario, long seed, PrintStream out) {
    this.scenario = scenario;
    this.seed = seed;
    this.out = out;
  }

  /** Runs the episodes with the given numbers. Returns whether none had a violation. */
  public boolean run(List<Integer> episodes, int parallel) throws InterruptedException {
    ExecutorService threads = Executors.newFixedThreadPool(parallel);
    try {
      for (List<Integer> round : scenario.rounds(episodes, parallel)) {
        scenario.beginRound(round);
        threads.invokeAll(
            round.stream().map(number -> (Callable<Ledger>) () -> runEpisode(number)).toList());
      }
    } finally {
      threads.shutdownNow();
    }
    return summarize();
  }

  /**
   * Runs one episode after another, until all three numbers are reached or an episode throws.
   * Returns whether none had a violation. It never passes without a fault.
   *
   * @param log a file to which each episode adds a line, or null. If the file exists, the run
   *     continues after the last episode in it.
   */
  public boolean runUntil(int episodes, long messages, int faults, @Nullable Path log)
      throws IOException {
    if (log != null && Files.exists(log)) {
      Files.readAllLines(log).forEach(this::restore);
      out.println("Continuing after episode " + finished);
    }
    int withoutFault = 0;
    while (!threw
        && (finished < episodes
            || totals.getOrDefault(PUBLISHED, 0L) < messages
            || totals.getOrDefault(FAULTS, 0L) < Math.max(1, faults))) {
      if (withoutFault == MAX_EPISODES_WITHOUT_FAULT) {
        out.println(withoutFault + " episodes in a row ended before a fault. Raise --seconds.");
        return false;
      }
      Ledger ledger = runEpisode(finished + 1);
      withoutFault = ledger.total(FAULTS) == 0 ? withoutFault + 1 : 0;
      if (log != null && !threw) {
        save(ledger, log);
      }
    }
    return summarize();
  }

  private void save(Ledger ledger, Path log) throws IOException {
    String line =
        "%d %d %d %d%n"
            .formatted(
                finished,
                ledger.total(PUBLISHED),
                ledger.total(FAULTS),
                ledger.violations().size());
    Files.writeString(log, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }

  private void restore(String line) {
    int[] fields = Stream.of(line.split(" ", -1)).mapToInt(Integer::parseInt).toArray();
    add(finished + 1, Map.of(PUBLISHED, fields[1], FAULTS, fields[2]), fields[3]);
  }

  private void add(int number, Map<String, Integer> counts, int violations) {
    finished++;
    counts.forEach(
        (what, count) ->
            totals.merge(
                what, (long) count, what.startsWith(Ledger.LONGEST) ? Long::max : Long::sum));
    if (violations > 0) {
      violated.add(number);
    }
  }

  private boolean summarize() {
    printTable("Drawn", features);
    printTable("Happened", totals);
    out.printf(
        "Seed %d: %d episodes, %d with violations %s%n",
        seed, finished, violated.size(), violated.stream().sorted().toList());
    return violated.isEmpty();
  }

  private Ledger runEpisode(int number) {
    Draw draw = new Draw(seed, number);
    Ledger ledger = new Ledger();
    long start = System.nanoTime();
    try {
      scenario.runEpisode(
          "episode-" + number + "-" + runs.merge(number, 1, Integer::sum), draw, ledger);
    } catch (Throwable e) {
      threw = true;
      ledger.violation("the episode failed: " + e);
      e.printStackTrace(out);
    }
    report(number, Duration.ofNanos(System.nanoTime() - start), draw, ledger);
    return ledger;
  }

  private synchronized void report(int number, Duration took, Draw draw, Ledger ledger) {
    out.printf("Episode %d: %s%n", number, String.join(", ", draw.features()));
    out.printf("  %d s: %s%n", took.toSeconds(), ledger.counts());
    List<String> violations = ledger.violations();
    violations.forEach(text -> out.println("  VIOLATION: " + text));
    add(number, ledger.counts(), violations.size());
    draw.features().forEach(feature -> features.merge(feature, 1, Integer::sum));
  }

  private void printTable(String title, Map<String, ? extends Number> counts) {
    out.println(title + ":");
    counts.forEach((what, count) -> out.printf("%7d %s%n", count, what));
  }
}
