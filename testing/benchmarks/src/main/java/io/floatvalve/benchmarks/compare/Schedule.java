package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Runs rows until each has enough runs: those that mostly wait side by side, the others in turn.
 */
final class Schedule {
  static final int TRIALS_AT_ONCE = 20;
  private static final int PROCESSES_AT_ONCE = 50;
  private static final int FEW_RESTARTS = 5;

  /**
   * The time that each service of a row gets for its first messages, before the next row starts.
   */
  private static final int STAGGER_MILLIS = 1_500;

  private record Entry(RowResults results, Contender contender, int startMillis) {}

  private interface Step<T> {
    T run(int index) throws Exception;
  }

  private final Brokers brokers;
  private final Release release;
  private final Path logs;
  private final Consumer<String> progress;

  Schedule(Brokers brokers, Release release, Path logs, Consumer<String> progress) {
    this.brokers = brokers;
    this.release = release;
    this.logs = logs;
    this.progress = progress;
  }

  void run(List<RowResults> all) throws Exception {
    while (!nextGroup(all).isEmpty()) {
      runNextGroup(all);
    }
    for (RowResults each : all) {
      for (List<Contender> next = each.nextRuns(); !next.isEmpty(); next = each.nextRuns()) {
        progress.accept(each.row.name);
        for (Contender contender : next) {
          runTogether(List.of(new Entry(each, contender, 0)));
        }
      }
    }
  }

  void runNextGroup(List<RowResults> all) throws Exception {
    List<Entry> group = nextGroup(all);
    progress.accept(
        group.stream()
            .map(each -> each.results.row.name)
            .distinct()
            .collect(Collectors.joining(" ")));
    runTogether(group);
  }

  /** The longest rows come first. The contenders of a row start at the same moment. */
  private static List<Entry> nextGroup(List<RowResults> all) {
    List<RowResults> waiting = new ArrayList<>(all);
    waiting.removeIf(each -> each.row.needsTheProcessor);
    waiting.sort(Comparator.comparing(each -> -each.row.expectedSeconds));
    List<Entry> group = new ArrayList<>();
    int startMillis = 0;
    for (RowResults each : waiting) {
      List<Contender> next = each.nextRuns();
      if (!next.isEmpty() && fits(each.row, next.size(), group)) {
        for (Contender contender : next) {
          group.add(new Entry(each, contender, startMillis));
        }
        startMillis += next.size() * STAGGER_MILLIS;
      }
    }
    return group;
  }

  private static boolean fits(Row row, int trials, List<Entry> group) {
    List<Row> others = group.stream().map(each -> each.results.row).toList();
    int processes = trials * row.processes() + others.stream().mapToInt(Row::processes).sum();
    return group.size() + trials <= TRIALS_AT_ONCE
        && (processes <= PROCESSES_AT_ONCE || group.isEmpty())
        && others.stream().noneMatch(other -> disturbEachOther(row, other));
  }

  /** An alarm reaches all clients of its broker, and a loop of restarts keeps a broker busy. */
  private static boolean disturbEachOther(Row one, Row other) {
    return (one.has(Row.Trouble.ALARM) && other.has(Row.Trouble.ALARM))
        || (one.broker == other.broker && Math.min(one.restarts, other.restarts) > FEW_RESTARTS);
  }

  /** No JVM starts, and no queue is filled or read, while a service is measured. */
  private void runTogether(List<Entry> group) throws Exception {
    int size = group.size();
    int preparedAtOnce = 2 * Runtime.getRuntime().availableProcessors();
    List<Trial> trials = forEach(size, preparedAtOnce, i -> prepare(group.get(i)));
    try {
      trials.forEach(Trial::open); // one after the other, because the start is timed
      var unused =
          forEach(
              size,
              size,
              i -> {
                Thread.sleep(group.get(i).startMillis);
                trials.get(i).work();
                return i;
              });
      List<Run> runs = forEach(size, preparedAtOnce, i -> trials.get(i).result());
      for (int i = 0; i < size; i++) {
        group.get(i).results.add(runs.get(i));
      }
    } finally {
      for (Trial each : trials) {
        each.close();
      }
    }
  }

  private Trial prepare(Entry entry) throws Exception {
    Row row = entry.results.row;
    Broker broker =
        row.has(Row.Trouble.ALARM) ? brokers.rabbitForAlarms() : brokers.get(row.broker);
    return new Trial(row, entry.contender, broker, release, logs);
  }

  private static <T> List<T> forEach(int count, int atOnce, Step<T> step)
      throws InterruptedException, ExecutionException {
    List<Callable<T>> tasks =
        IntStream.range(0, count).<Callable<T>>mapToObj(i -> () -> step.run(i)).toList();
    ExecutorService threads = Executors.newFixedThreadPool(atOnce);
    try {
      List<T> results = new ArrayList<>();
      for (Future<T> each : threads.invokeAll(tasks)) {
        results.add(each.get());
      }
      return results;
    } finally {
      threads.shutdownNow();
    }
  }
}
