package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.stream.Collectors.toMap;

import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.awaitility.core.ConditionTimeoutException;
import shop.ListenerCase.Broker;

/**
 * Runs cases on both containers, in groups whose applications run side by side.
 *
 * @param standsStill the cases in which the switched listener is known to stand still. They get
 *     only a moment longer than the others to disprove that, and not the usual minute
 */
record CaseRunner(CaseBroker broker, Predicate<ListenerCase> standsStill) {
  private static final int CASES_AT_ONCE = 40;

  /** With more, a listener might not get its policy within the 2 seconds that it waits. */
  private static final int STARTS_AT_ONCE = 3;

  private static final Duration USUAL_WAIT = Duration.ofMinutes(1);
  private static final Duration MOMENT = Duration.ofSeconds(1);

  record Outcomes(CaseOutcome spring, CaseOutcome switched) {}

  private record Key(ListenerCase row, boolean switched) {}

  private interface Check {
    boolean passes(CaseRun run, Map<String, Integer> unacknowledged) throws IOException;
  }

  Map<ListenerCase, Outcomes> run(Collection<ListenerCase> rows) throws Exception {
    Map<ListenerCase, Outcomes> all = new LinkedHashMap<>();
    for (Broker state : Broker.values()) {
      List<ListenerCase> alike = rows.stream().filter(row -> row.has(state)).toList();
      for (int i = 0; i < alike.size(); i += CASES_AT_ONCE) {
        all.putAll(runGroup(alike.subList(i, Math.min(i + CASES_AT_ONCE, alike.size())), state));
      }
    }
    return all;
  }

  private Map<ListenerCase, Outcomes> runGroup(List<ListenerCase> rows, Broker state)
      throws Exception {
    Map<Key, CaseRun> runs = new LinkedHashMap<>();
    for (ListenerCase row : rows) {
      for (Key key : List.of(new Key(row.forSpring(), false), new Key(row, true))) {
        runs.computeIfAbsent(key, any -> new CaseRun(key.row(), key.switched(), broker));
      }
    }
    Map<Key, CaseOutcome> outcomes = new HashMap<>();
    try {
      prepare(runs.values());
      runToTheEnd(runs, state);
      List<String> queues = broker.queues();
      for (var each : runs.entrySet()) {
        outcomes.put(each.getKey(), each.getValue().outcome(queues));
      }
    } finally {
      cleanUp(runs.values());
    }
    Map<ListenerCase, Outcomes> byCase = new LinkedHashMap<>();
    for (ListenerCase row : rows) {
      CaseOutcome spring = outcomes.get(new Key(row.forSpring(), false));
      byCase.put(row, new Outcomes(spring, outcomes.get(new Key(row, true))));
    }
    return byCase;
  }

  private void prepare(Collection<CaseRun> runs) throws Exception {
    broker.addUsers(runs.stream().collect(toMap(run -> run.queues.name, CaseRun::permissions)));
    for (CaseRun run : runs) {
      run.queues.declare();
      run.queues.fill();
    }
    broker.client.channel.waitForConfirmsOrDie(60_000);
    runs.forEach(run -> run.queues.awaitPolicy());
  }

  private void runToTheEnd(Map<Key, CaseRun> runs, Broker state) throws Exception {
    List<CaseRun> flowing =
        runs.keySet().stream()
            .filter(key -> !key.switched() || !standsStill.test(key.row()))
            .map(runs::get)
            .toList();
    try (MemoryAlarm unused = state == Broker.IN_ALARM ? new MemoryAlarm(broker.node) : null) {
      forEach(runs.values(), STARTS_AT_ONCE, CaseRun::start);
      await(flowing, CaseRun::checkFlow, USUAL_WAIT);
      await(runs.values(), CaseRun::checkFlow, MOMENT);
    }
    await(runs.values(), CaseRun::checkEnd, USUAL_WAIT);
  }

  private void await(Collection<CaseRun> runs, Check check, Duration limit) {
    try {
      eventually()
          .atMost(limit)
          .pollInSameThread()
          .until(
              () -> {
                Map<String, Integer> unacknowledged = broker.unacknowledgedByUser();
                boolean all = true;
                for (CaseRun run : runs) {
                  all &= check.passes(run, unacknowledged);
                }
                return all;
              });
    } catch (ConditionTimeoutException e) {
      // The outcome of each run says whether it got this far.
    }
  }

  private void cleanUp(Collection<CaseRun> runs) throws Exception {
    forEach(runs, runs.size(), CaseRun::stop);
    List<String> queues = broker.queues();
    for (CaseRun run : runs) {
      run.queues.delete(queues);
    }
  }

  private static void forEach(Collection<CaseRun> runs, int threads, Consumer<CaseRun> step)
      throws Exception {
    List<Callable<Object>> tasks =
        runs.stream().map(run -> Executors.callable(() -> step.accept(run))).toList();
    ExecutorService pool = Executors.newFixedThreadPool(threads);
    try {
      for (Future<Object> each : pool.invokeAll(tasks)) {
        each.get();
      }
    } finally {
      pool.shutdown();
    }
  }
}
