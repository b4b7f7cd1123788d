package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;

/** The contestants that have the same job on one broker. They take turns, each in its own JVM. */
final class Contest implements AutoCloseable {
  /** The first run of a JVM is longer if it has to show when the rate is reached. */
  private static final int COLD_FACTOR = 4;

  private static final AtomicInteger RUNS = new AtomicInteger();

  /** A place in each round. A baseline has a second one, which shows the noise. */
  private record Turn(Contestant contestant, boolean isAgain) {}

  private final Broker broker;
  private final Job job;
  private final double scale;
  private final List<String> jvmOptions;
  private final Map<Contestant, ContestantJvm> jvms = new HashMap<>();

  Contest(Broker broker, Job job, double scale, List<String> jvmOptions) {
    this.scale = scale;
    this.broker = broker;
    this.job = job;
    this.jvmOptions = jvmOptions;
  }

  /** Measures rows that have the same load. Those with the same baseline share its runs. */
  List<Figures> measure(List<Row> rows, int rounds) throws Exception {
    Row.Load load = rows.get(0).load();
    Map<Turn, List<Result>> runs = new LinkedHashMap<>();
    Map<Contestant, Result> cold = new HashMap<>();
    for (Row row : rows) {
      for (Contestant each : List.of(row.way().baseline(), row.way().ours())) {
        if (!jvms.containsKey(each)) {
          jvms.put(each, new ContestantJvm(each, jvmOptions));
          if (row.showsColdStart()) {
            cold.put(each, run(each, load, COLD_FACTOR));
          }
          warmUp(each, row);
        }
        runs.putIfAbsent(new Turn(each, false), new ArrayList<>());
      }
      runs.putIfAbsent(new Turn(row.way().baseline(), true), new ArrayList<>());
    }
    for (int round = 0; round < rounds; round++) {
      for (var each : inOrderOf(round, runs)) {
        each.getValue().add(run(each.getKey().contestant, load, 1));
      }
    }
    return rows.stream().map(row -> figures(row, runs, cold)).toList();
  }

  private void warmUp(Contestant contestant, Row row) throws Exception {
    if (!WarmUp.repeat(() -> run(contestant, row.load(), 1))) {
      System.err.printf(
          "In %s, the JVM of %s is still compiling%n", row.name(), contestant.title());
    }
  }

  /** The order changes, because a run can leave the broker with work to do. */
  private static <K, V> List<Map.Entry<K, V>> inOrderOf(int round, Map<K, V> turns) {
    List<Map.Entry<K, V>> order = new ArrayList<>(turns.entrySet());
    Collections.rotate(order, round);
    if (round % 2 == 1) {
      Collections.reverse(order);
    }
    return order;
  }

  private static Figures figures(
      Row row, Map<Turn, List<Result>> runs, Map<Contestant, Result> cold) {
    Way way = row.way();
    return new Figures(
        row,
        Objects.requireNonNull(runs.get(new Turn(way.ours(), false))),
        Objects.requireNonNull(runs.get(new Turn(way.baseline(), false))),
        Objects.requireNonNull(runs.get(new Turn(way.baseline(), true))),
        row.showsColdStart() ? cold.get(way.ours()) : null,
        row.showsColdStart() ? cold.get(way.baseline()) : null);
  }

  private Result run(Contestant contestant, Row.Load load, int factor) throws Exception {
    Duration roundTrip = load.setting().roundTrip;
    Broker.Detour detour = roundTrip.isZero() ? null : broker.openDetour().withRoundTrip(roundTrip);
    Task task =
        new Task(
            detour == null ? broker.address() : detour.address(),
            "ways-" + RUNS.incrementAndGet(),
            Math.max(1, (int) (factor * scale * job.messages(load))),
            load.bytes());
    try (Queues queues = new Queues(broker, task)) {
      queues.prepare(job);
      Result result = Objects.requireNonNull(jvms.get(contestant)).run(task);
      queues.require(contestant.leaves());
      return result;
    } finally {
      if (detour != null) {
        detour.close().run();
      }
    }
  }

  @Override
  public void close() throws IOException {
    for (ContestantJvm each : jvms.values()) {
      each.close();
    }
  }
}
