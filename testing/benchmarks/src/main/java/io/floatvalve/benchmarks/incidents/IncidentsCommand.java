package io.floatvalve.benchmarks.incidents;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Records the selected scenarios side by side, each in a folder of its own. */
@Command(
    name = "incidents",
    description = {
      "Records the latency logs of a service with known incidents.",
      "Use an idle machine, or the logs also show the trouble that other programs cause. Without a"
          + " slow network, orders.publish.p99 in truth.properties should be below half a second."
    },
    mixinStandardHelpOptions = true)
public final class IncidentsCommand implements Callable<Integer> {
  /** With 17 runs on two cores, Pulsar is so slow that no run is healthy. */
  private static final int AT_ONCE = 8;

  @Parameters(
      arity = "0..1",
      description = "A regular expression for runs such as rabbit-slower-2.")
  private Pattern filter = Pattern.compile("");

  @Option(names = "--out", description = "The folder of the runs; by default target/incidents.")
  private Path out = Path.of("target/incidents");

  @Option(names = "--fleet", description = "Runs three instances, with an incident of a minute.")
  private boolean fleet;

  /** No process starts or stops while others are measured, unless that is its incident. */
  private Phaser together = new Phaser();

  private final Semaphore starting = new Semaphore(3);
  private final AtomicInteger started = new AtomicInteger();

  @Override
  public Integer call() throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    try (Brokers shared = new Brokers(2 * AT_ONCE, List.of());
        Brokers restarted = new Brokers(2, List.of())) {
      List<Callable<Path>> runs = new ArrayList<>();
      for (Broker.Kind kind : Broker.Kind.values()) {
        for (Scenario each : Scenario.values()) {
          String name = (kind + "-" + each).toLowerCase(Locale.ROOT).replace('_', '-');
          if (filter.matcher(name).find() && !name.matches("rabbit-quota|pulsar-missing-binding")) {
            if (Files.exists(out.resolve(name))) {
              System.err.println(
                  out.resolve(name) + " exists. Delete it, or choose another --out.");
              return 2;
            }
            Brokers brokers = each == Scenario.BROKER_RESTART ? restarted : shared;
            runs.add(
                () ->
                    record(
                        () ->
                            new Run(each, each.shape(fleet), brokers.get(kind), out.resolve(name)),
                        name));
          }
        }
      }
      if (runs.isEmpty()) {
        System.err.println("No run matches " + filter);
        return 2;
      }
      for (int first = 0; first < runs.size(); first += AT_ONCE) {
        List<Callable<Path>> group = runs.subList(first, Math.min(first + AT_ONCE, runs.size()));
        together = new Phaser(group.size());
        for (Future<Path> each : threads.invokeAll(group)) {
          System.out.println(each.get());
        }
      }
      return 0;
    } finally {
      threads.shutdown();
    }
  }

  private Path record(Callable<Run> setUp, String name) throws Exception {
    try (Run run = start(setUp)) {
      together.arriveAndAwaitAdvance();
      Thread.sleep(
          1000L * (started.getAndIncrement() % AT_ONCE)); // cold JVMs would slow each other
      run.record();
      together.arriveAndAwaitAdvance();
      return out.resolve(name);
    } finally {
      together.arriveAndDeregister();
    }
  }

  private Run start(Callable<Run> setUp) throws Exception {
    starting.acquire();
    try {
      return setUp.call();
    } finally {
      starting.release();
    }
  }
}
