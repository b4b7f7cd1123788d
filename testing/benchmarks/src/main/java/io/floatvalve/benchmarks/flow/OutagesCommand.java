package io.floatvalve.benchmarks.flow;

import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import picocli.CommandLine.Command;

/** Runs each {@link OutageCase} on both brokers, and with spring-rabbit. */
@Command(
    name = "outages",
    description = "Measures backOffOn with a service that is down, overloaded or unreliable.",
    mixinStandardHelpOptions = true)
final class OutagesCommand implements Callable<Integer> {
  /**
   * The cases overlap, but start one after the other so that they compete less for the processor.
   */
  private static final int STAGGER_MILLIS = 8_000;

  @Override
  public Integer call() throws Exception {
    try (RabbitNode rabbit = RabbitNode.start();
        RabbitNode impatient = RabbitNode.start();
        PulsarNode pulsar = PulsarNode.start()) {
      impatient.ctl(
          "eval",
          "application:set_env(rabbit, consumer_timeout, 1500),"
              + " application:set_env(rabbit, channel_tick_interval, 100).");
      List<List<Callable<Boolean>>> cases = new ArrayList<>();
      for (OutageCase each : OutageCase.ALL) {
        RabbitNode node = each.fault() == OutageCase.Fault.DOWN_LONG ? impatient : rabbit;
        cases.add(prepare(each, "outage-" + cases.size(), node.uri(), pulsar));
      }
      return measure(cases) ? 0 : 1;
    }
  }

  private static List<Callable<Boolean>> prepare(
      OutageCase plan, String name, String uri, PulsarNode pulsar) throws Exception {
    pulsar.rest().createTopic(name);
    pulsar.rest().createSubscription(name, Backlog.SUBSCRIPTION);
    var onPulsar = new OutageRun(plan, name, () -> PulsarMessaging.create(pulsar.serviceUrl()));
    var onRabbit = new OutageRun(plan, name, () -> RabbitMessaging.create(uri));
    var spring = new OutageRun(plan, name + "-spring", () -> RabbitMessaging.create(uri));
    return List.of(
        () -> onRabbit.withFloatvalve("RabbitMQ"),
        () -> onPulsar.withFloatvalve("Pulsar"),
        () -> {
          spring.withSpring(uri);
          return true;
        });
  }

  private static boolean measure(List<List<Callable<Boolean>>> cases) throws Exception {
    System.out.println(
        "| case | on | stored | refused calls | full speed after | capacity used (first half)"
            + " | dead letters | retries | reconnects |");
    System.out.println("| --- ".repeat(9) + "|");
    ExecutorService pool = Executors.newCachedThreadPool();
    try {
      List<Future<Boolean>> results = new ArrayList<>();
      for (List<Callable<Boolean>> runs : cases) {
        runs.forEach(each -> results.add(pool.submit(each)));
        Thread.sleep(STAGGER_MILLIS);
      }
      boolean correct = true;
      for (Future<Boolean> each : results) {
        correct &= each.get();
      }
      return correct;
    } finally {
      pool.shutdownNow();
    }
  }
}
