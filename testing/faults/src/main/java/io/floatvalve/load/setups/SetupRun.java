package io.floatvalve.load.setups;

import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Runs episodes side by side on one broker, with a report of each one and of the totals. */
final class SetupRun {
  private final SetupBroker broker;
  private final long seed;
  private final PrintStream out;
  private final Map<String, Integer> features = new TreeMap<>();
  private final Map<String, Integer> totals = new TreeMap<>();
  private final List<Integer> violated = new ArrayList<>();
  private final Map<Integer, Integer> runs = new ConcurrentHashMap<>();

  SetupRun(SetupBroker broker, long seed, PrintStream out) {
    this.broker = broker;
    this.seed = seed;
    this.out = out;
  }

  /** Runs the episodes with the given numbers. Returns whether none had a violation. */
  boolean run(List<Integer> episodes, int parallel) throws InterruptedException {
    ExecutorService threads = Executors.newFixedThreadPool(parallel);
    try {
      for (List<Integer> round : broker.rounds(episodes, parallel)) {
        broker.beginRound(round);
        threads.invokeAll(
            round.stream().map(number -> Executors.callable(() -> runEpisode(number))).toList());
      }
    } finally {
      threads.shutdownNow();
    }
    printTable("Drawn", features);
    printTable("Happened", totals);
    out.printf(
        "Seed %d: %d episodes, %d with violations %s%n",
        seed, episodes.size(), violated.size(), violated.stream().sorted().toList());
    return violated.isEmpty();
  }

  private void runEpisode(int number) {
    Draw draw = new Draw(seed, number);
    Ledger ledger = new Ledger();
    long start = System.nanoTime();
    try {
      broker.runEpisode(
          "episode-" + number + "-" + runs.merge(number, 1, Integer::sum), draw, ledger);
    } catch (Throwable e) {
      ledger.violation("the episode failed: " + e);
      e.printStackTrace(out);
    }
    report(number, Duration.ofNanos(System.nanoTime() - start), draw, ledger);
  }

  private synchronized void report(int number, Duration took, Draw draw, Ledger ledger) {
    out.printf("Episode %d: %s%n", number, String.join(", ", draw.features()));
    out.printf("  %d s: %s%n", took.toSeconds(), ledger.counts());
    List<String> violations = ledger.violations();
    violations.forEach(text -> out.println("  VIOLATION: " + text));
    if (!violations.isEmpty()) {
      violated.add(number);
    }
    draw.features().forEach(feature -> features.merge(feature, 1, Integer::sum));
    ledger.counts().forEach((what, count) -> totals.merge(what, count, Integer::sum));
  }

  private void printTable(String title, Map<String, Integer> counts) {
    out.println(title + ":");
    counts.forEach((what, count) -> out.printf("%7d %s%n", count, what));
  }
}
