package io.floatvalve.benchmarks.fleet;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Runs one case on one broker, with each of the chosen settings. */
record Trial(FleetCase plan, Broker broker) {
  Row run(List<Setting> settings) throws Exception {
    Map<Setting, Result> results = new ConcurrentHashMap<>();
    if (plan.company == FleetCase.Company.NONE) {
      for (Setting each : settings) {
        runSideBySide(List.of(each), results);
      }
    } else {
      runSideBySide(settings, results);
    }
    return new Row(plan, broker.kind(), results);
  }

  /** No run is prepared or closed while another is measured, since that needs the processor. */
  private void runSideBySide(List<Setting> settings, Map<Setting, Result> results)
      throws Exception {
    List<FleetRun> runs = settings.stream().map(each -> new FleetRun(plan, each, broker)).toList();
    try {
      Threads.forEach(runs, FleetRun::prepare);
      if (plan.needsProcesses()) {
        measureInProcesses(runs, results);
      } else {
        measure(runs, results);
      }
      Threads.forEach(
          runs,
          each -> {
            int missing = each.countMissing();
            results.computeIfPresent(each.setting, (key, result) -> result.withMissing(missing));
          });
    } finally {
      Threads.forEach(runs, FleetRun::close);
    }
  }

  private void measureInProcesses(List<FleetRun> runs, Map<Setting, Result> results)
      throws Exception {
    try (Processes processes = new Processes(plan, runs)) {
      processes.start(broker.address());
      CompletableFuture<Void> signals = Threads.start(processes::play);
      measure(runs, results);
      signals.join();
    }
  }

  private static void measure(List<FleetRun> runs, Map<Setting, Result> results) {
    Threads.forEach(runs, each -> results.put(each.setting, each.measure()));
  }
}
