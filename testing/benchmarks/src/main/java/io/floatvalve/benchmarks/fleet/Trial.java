package io.floatvalve.benchmarks.fleet;

import com.sun.management.OperatingSystemMXBean;
import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Broker;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;

/**
 * Runs one case on one broker, with each of the chosen settings. It needs its turn to prepare, to
 * close, and while the case is busy. The sleeping handlers of slow settings overlap with the next
 * trial.
 */
final class Trial {
  private static final OperatingSystemMXBean SYSTEM =
      ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
  private static final int CHECK_MILLIS = 100;

  private final FleetCase plan;
  private final Broker broker;
  private final Semaphore turn;
  private final Map<Setting, Result> results = new ConcurrentHashMap<>();
  private double cpuLoad;

  Trial(FleetCase plan, Broker broker, Semaphore turn) {
    this.plan = plan;
    this.broker = broker;
    this.turn = turn;
  }

  String name() {
    return plan.name + " on " + broker.kind().title;
  }

  Row run(List<Setting> settings) throws Exception {
    turn.acquire();
    try {
      if (plan.oneSettingAtATime) {
        for (Setting each : settings) {
          runSideBySide(List.of(each));
        }
      } else {
        runSideBySide(settings);
      }
    } finally {
      turn.release();
    }
    return new Row(plan, broker.kind(), results, cpuLoad);
  }

  private void runSideBySide(List<Setting> settings) throws Exception {
    List<FleetRun> runs = settings.stream().map(each -> new FleetRun(plan, each, broker)).toList();
    try {
      Threads.forEach(runs, FleetRun::prepare);
      if (plan.needsProcesses()) {
        measureInProcesses(runs);
      } else {
        measure(runs);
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

  private void measureInProcesses(List<FleetRun> runs) throws Exception {
    try (Processes processes = new Processes(plan, runs)) {
      processes.start(broker.address());
      CompletableFuture<Void> signals = Threads.start(processes::play);
      measure(runs);
      signals.join();
    }
  }

  private void measure(List<FleetRun> runs) throws InterruptedException {
    SYSTEM.getCpuLoad(); // the next call returns the average since this one
    CompletableFuture<Void> measured =
        Threads.start(
            () -> Threads.forEach(runs, each -> results.put(each.setting, each.measure())));
    while (!measured.isDone() && runs.stream().anyMatch(FleetRun::isBusy)) {
      Thread.sleep(CHECK_MILLIS);
    }
    cpuLoad = Math.max(cpuLoad, SYSTEM.getCpuLoad());
    if (!measured.isDone()) {
      turn.release();
      measured.whenComplete((result, error) -> turn.acquireUninterruptibly()).join();
    }
    measured.join();
  }
}
