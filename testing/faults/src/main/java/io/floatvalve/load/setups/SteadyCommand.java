package io.floatvalve.load.setups;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that checks that a process does not grow under a long, mixed load. */
@Command(
    name = "steady",
    description =
        "Runs a light, mixed load with restarts on both brokers, and checks that no message is"
            + " lost and that heap and threads stay level.",
    mixinStandardHelpOptions = true,
    showDefaultValues = true)
public final class SteadyCommand implements Callable<Integer> {
  private static final int ROUNDS_PER_MINUTE = 4;
  private static final Duration BURST = Duration.ofSeconds(9);
  private static final Duration SILENCE = Duration.ofSeconds(6);
  private static final Duration STEP = Duration.ofMillis(750);
  private static final int MESSAGES_PER_STEP = 8;
  private static final Duration WAIT_LIMIT = Duration.ofMinutes(1);

  @Option(names = "--minutes", description = "How long the load runs.")
  private int minutes = 60;

  private final SteadyMessages messages = new SteadyMessages();
  private final List<SteadyQueue> queues = new ArrayList<>();

  /** The other queues keep their publisher and consumer, so that a leak in these adds up. */
  private final List<SteadyQueue> restarted = new ArrayList<>();

  private int restarts;

  SteadyCommand() {}

  @Override
  public Integer call() throws InterruptedException {
    if (minutes < 1) {
      System.err.println("--minutes must be positive");
      return 2;
    }
    List<String> violations = new ArrayList<>();
    try (RabbitNode rabbitNode = RabbitNode.start();
        PulsarNode pulsarNode = PulsarNode.start();
        Messaging rabbit = RabbitMessaging.create(rabbitNode.uri());
        Messaging pulsar = PulsarMessaging.create(pulsarNode.serviceUrl())) {
      try {
        start(rabbit, "rabbit");
        start(pulsar, "pulsar");
        violations.addAll(runRounds());
        Waiting.until(messages::allFinished, WAIT_LIMIT);
        violations.addAll(messages.violations());
      } finally {
        for (SteadyQueue queue : queues) {
          queue.stopConsumer();
        }
      }
    }
    violations.forEach(text -> System.out.println("VIOLATION: " + text));
    System.out.printf("%s, %d restarts: %d violations%n", messages, restarts, violations.size());
    return violations.isEmpty() ? 0 : 1;
  }

  private void start(Messaging messaging, String broker) {
    String dead = broker + ".dead";
    for (ConsumerKind kind : ConsumerKind.values()) {
      String name = broker + "-" + kind;
      queues.add(new SteadyQueue(messaging, name + "-kept", dead, kind, messages));
      restarted.add(new SteadyQueue(messaging, name + "-restarted", dead, kind, messages));
      queues.add(restarted.get(restarted.size() - 1));
    }
    messaging.consumer(dead).subscription(SteadyQueue.SUBSCRIPTION).start(messages::readDeadLetter);
  }

  private List<String> runRounds() throws InterruptedException {
    int rounds = minutes * ROUNDS_PER_MINUTE;
    Growth growth = new Growth(rounds);
    for (int round = 1; round <= rounds; round++) {
      burst();
      TimeUnit.MILLISECONDS.sleep(SILENCE.toMillis());
      Growth.Level level = Growth.Level.now();
      growth.add(level);
      if (round % ROUNDS_PER_MINUTE == 0) {
        System.out.printf(
            "minute %d: %s; %s, %d restarts%n",
            round / ROUNDS_PER_MINUTE, level, messages, restarts);
      }
    }
    System.out.println(growth);
    return growth.violations();
  }

  /** In each step, one queue is closed with messages in flight, and gets a backlog. */
  private void burst() throws InterruptedException {
    long end = System.nanoTime() + BURST.toNanos();
    while (end - System.nanoTime() > 0) {
      long next = System.nanoTime() + STEP.toNanos();
      SteadyQueue chosen = restarted.get(restarts++ % restarted.size());
      queues.forEach(queue -> queue.publish(MESSAGES_PER_STEP));
      chosen.stopConsumer();
      chosen.publish(MESSAGES_PER_STEP);
      chosen.restartPublisher();
      chosen.startConsumer();
      TimeUnit.NANOSECONDS.sleep(next - System.nanoTime());
    }
  }
}
