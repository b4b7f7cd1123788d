package io.floatvalve.benchmarks.fleet;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The instances of a case as four processes. Each process has one instance of every run, so a
 * signal reaches all settings at the same moment.
 */
final class Processes implements AutoCloseable {
  private static final String READY = "ready";
  private static final int START_SECONDS = 180;
  private static final int WARM_UP_MESSAGES = 250; // for each instance
  private static final int MAX_WARM_UP_BACKLOG = 32;

  private final FleetCase plan;
  private final List<FleetRun> runs;
  private final List<Process> processes = new CopyOnWriteArrayList<>();

  /** A stopped process cannot notice that its parent has ended. */
  private final Thread killAtExit = new Thread(() -> processes.forEach(Process::destroyForcibly));

  Processes(FleetCase plan, List<FleetRun> runs) {
    this.plan = plan;
    this.runs = runs;
    Runtime.getRuntime().addShutdownHook(killAtExit);
  }

  /** Returns when all instances have subscribed and are warm. */
  void start(Address address) throws Exception {
    ChildJvm jvm =
        ChildJvm.of(Processes.class, plan.name, address.url())
            .options("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
            .options("-Dorg.slf4j.simpleLogger.defaultLogLevel=error");
    runs.forEach(each -> jvm.arguments(List.of(each.setting.name() + "=" + each.queueName)));
    List<CompletableFuture<?>> starts = new ArrayList<>();
    for (int i = 0; i < FleetCase.INSTANCES; i++) {
      Process process = jvm.start();
      processes.add(process);
      CompletableFuture<Boolean> ready = new CompletableFuture<>();
      starts.add(ready);
      var unused = Threads.start(() -> read(process, ready));
    }
    warmUp(CompletableFuture.allOf(starts.toArray(CompletableFuture[]::new)));
  }

  /**
   * Publishes at the rate of the case until all processes are ready, and waits until they have
   * handled the rest. Only a handled message proves that an instance has subscribed.
   */
  private void warmUp(CompletableFuture<Void> ready) throws Exception {
    RunClock clock = new RunClock();
    clock.start();
    while (!ready.isDone() || runs.stream().anyMatch(each -> each.warmUpsWaiting() > 0)) {
      if (clock.now() > START_SECONDS || !processes.stream().allMatch(Process::isAlive)) {
        throw new IllegalStateException("A process has ended, or does not consume");
      }
      for (FleetRun each : runs) {
        if (!ready.isDone() && each.warmUpsWaiting() < MAX_WARM_UP_BACKLOG) {
          each.publishForWarmUp();
        }
      }
      clock.sleep(plan.plannedSecond(1));
    }
  }

  private void read(Process process, CompletableFuture<Boolean> ready) throws IOException {
    try (BufferedReader lines = process.inputReader(UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        if (line.equals(READY)) {
          ready.complete(true);
        } else {
          String[] numbers = line.split(" ", 2);
          runs.get(Integer.parseInt(numbers[0])).handled(Integer.parseInt(numbers[1]));
        }
      }
    }
  }

  /** Sends the signals of the case, and returns after the last one. */
  void play() throws InterruptedException {
    RunClock clock = new RunClock();
    clock.start();
    for (FleetCase.Step step : plan.steps) {
      clock.sleepUntil(step.second());
      String signal = step.action().name().substring("SIG".length());
      ChildProcesses.signal(signal, processes.get(step.instance()).pid());
    }
  }

  @Override
  public void close() {
    processes.forEach(ChildProcesses::kill);
    Runtime.getRuntime().removeShutdownHook(killAtExit);
  }

  /**
   * Consumes, and prints the run and the number of each handled message before it is acknowledged.
   * The arguments are the case, the broker, and {@code SETTING=QUEUE} for each run.
   */
  public static void main(String[] args) throws IOException {
    FleetCase plan = FleetCases.named(args[0]).orElseThrow();
    RunClock clock = new RunClock();
    AtomicInteger coldInstances = new AtomicInteger(args.length - 2);
    for (int i = 2; i < args.length; i++) {
      int run = i - 2;
      AtomicInteger handled = new AtomicInteger();
      String[] parts = args[i].split("=", 2);
      Setting.valueOf(parts[0])
          .connect(new Address(args[1], null), 1)
          .startConsumer(
              parts[1],
              numbers -> {
                int message = numbers.get(0);
                clock.sleep(plan.work.millis(message, 0, 0) / 1e3);
                System.out.println(run + " " + message);
                if (handled.incrementAndGet() == WARM_UP_MESSAGES
                    && coldInstances.decrementAndGet() == 0) {
                  System.out.println(READY);
                }
              });
    }
    System.in.readAllBytes(); // returns when the parent has ended
    System.exit(0);
  }
}
