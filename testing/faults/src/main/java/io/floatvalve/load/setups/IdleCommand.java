package io.floatvalve.load.setups;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.load.BrokerType;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that checks that a healthy service is quiet. */
@Command(
    name = "idle",
    description =
        "Starts each kind of consumer, sends each one message, waits, and checks that neither"
            + " Floatvalve nor the broker's client has logged a warning.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class IdleCommand implements Callable<Integer> {
  private static final Duration WAIT_LIMIT = Duration.ofMinutes(1);
  private static final int SECONDS_BETWEEN_PROBES = 10;

  @Option(names = "--broker", description = "The broker to test: ${COMPLETION-CANDIDATES}.")
  private BrokerType broker = BrokerType.RABBIT;

  @Option(names = "--seconds", description = "How long the service is idle.")
  private int seconds = 300;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Set<Integer> unhandled = ConcurrentHashMap.newKeySet();
  private final Set<String> violations = new TreeSet<>();
  private int sent;

  IdleCommand() {}

  @Override
  public Integer call() throws Exception {
    if (seconds < 0) {
      System.err.println("--seconds must not be negative");
      return 2;
    }
    try (LoggedWarnings warnings = new LoggedWarnings()) {
      switch (broker) {
        case RABBIT -> runOnRabbit();
        case PULSAR -> runOnPulsar();
      }
      warnings.lines().forEach(line -> violations.add("logged: " + line));
    } finally {
      threads.shutdownNow();
    }
    violations.forEach(text -> System.out.println("VIOLATION: " + text));
    System.out.printf(
        "%d sources, idle for %d s: %d violations%n", sent, seconds, violations.size());
    return violations.isEmpty() ? 0 : 1;
  }

  private void runOnRabbit() throws InterruptedException {
    try (RabbitNode node = RabbitNode.startManaged();
        var service =
            RabbitMessaging.builder().uri(node.uri()).managementUri(node.managementUrl()).build()) {
      for (ConsumerKind kind : ConsumerKind.values()) {
        for (RabbitQueue queue :
            List.of(RabbitQueue.quorum("quorum-" + kind), RabbitQueue.classic("classic-" + kind))) {
          service.declare(queue);
          start(kind, service.consumer(queue.name()).deadLetter(queue.name() + ".dead"));
          send(service, queue.name());
        }
      }
      for (RabbitQueue queue : List.of(RabbitQueue.stream("log"), RabbitQueue.temporary("own"))) {
        service.declare(queue);
        start(ConsumerKind.PLAIN, service.consumer(queue.name()));
        send(service, queue.name());
      }
      service.declare("prices");
      service.consumer("prices").startReplying(Codec.bytes(), Delivery::value);
      service
          .requester("prices", Codec.bytes(), Codec.bytes())
          .open()
          .request(Ledger.payload(sent++));
      idle(service);
    }
  }

  private void runOnPulsar() throws InterruptedException {
    try (PulsarNode node = PulsarNode.start();
        var service =
            PulsarMessaging.builder()
                .serviceUrl(node.serviceUrl())
                .adminUrl(node.adminUrl())
                .build()) {
      for (ConsumerKind kind : ConsumerKind.values()) {
        List<String> list = List.of("listed-" + kind, "partitioned-" + kind);
        node.rest().createPartitionedTopic(list.get(1), 2);
        start(kind, service.consumer(list, Codec.bytes()).subscription("billing"));
        list.forEach(topic -> send(service, topic));
        String single = "single-" + kind;
        start(kind, service.consumer(single).subscription("billing").deadLetter(single + ".dead"));
        send(service, single);
      }
      idle(service);
    }
  }

  private void start(ConsumerKind kind, ConsumerBuilder<byte[]> builder) {
    kind.start(
        builder,
        delivery -> {
          delivery.ack();
          unhandled.remove(Ledger.number(delivery.value()));
        },
        threads);
  }

  private void send(Messaging service, String destination) {
    unhandled.add(sent);
    service.publisher(destination).open().publish(Ledger.payload(sent++));
  }

  /** Reads the health as the probe of a deployment does. */
  private void idle(Messaging service) throws InterruptedException {
    if (!Waiting.until(unhandled::isEmpty, WAIT_LIMIT)) {
      violations.add("the messages " + unhandled + " were not handled");
    }
    for (int left = seconds; left > 0; left -= SECONDS_BETWEEN_PROBES) {
      TimeUnit.SECONDS.sleep(Math.min(left, SECONDS_BETWEEN_PROBES));
      Health health = service.health();
      if (health.status() != Health.Status.UP) {
        violations.add(health.toString());
      }
    }
    threads.shutdown();
    Waiting.until(threads::isTerminated, WAIT_LIMIT);
  }
}
