package io.floatvalve.faults.soak;

import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.ConsumerKind;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.faults.run.Waiting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Runs a light, mixed load with restarts on both brokers. Heap and threads must stay level. It has
 * one episode.
 */
public final class SteadyScenario extends Scenario {
  private static final int ROUNDS_PER_MINUTE = 4;
  private static final Duration BURST = Duration.ofSeconds(9);
  private static final Duration SILENCE = Duration.ofSeconds(6);
  private static final Duration STEP = Duration.ofMillis(750);
  private static final int MESSAGES_PER_STEP = 8;
  private static final Duration WAIT_LIMIT = Duration.ofMinutes(1);

  private final int minutes;
  private final List<SteadyQueue> queues = new ArrayList<>();

  /** The other queues keep their publisher and consumer, so that a leak in these adds up. */
  private final List<SteadyQueue> restarted = new ArrayList<>();

  private int restarts;

  public SteadyScenario(int minutes) {
    this.minutes = minutes;
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws InterruptedException {
    try (Messaging rabbit = own(RabbitBroker.start(1)).connect();
        Messaging pulsar = own(PulsarBroker.start()).connect()) {
      try {
        start(rabbit, "rabbit", ledger);
        start(pulsar, "pulsar", ledger);
        runRounds(ledger);
        if (!Waiting.until(ledger::isSettled, WAIT_LIMIT)) {
          ledger.violation(
              "messages are unfinished after the load: " + rabbit.explain() + pulsar.explain());
        }
      } finally {
        for (SteadyQueue queue : queues) {
          queue.stopConsumer();
        }
      }
    }
    ledger.count("restarts", restarts);
  }

  private void start(Messaging messaging, String broker, Ledger ledger) {
    String dead = broker + ".dead";
    for (ConsumerKind kind : ConsumerKind.values()) {
      String name = broker + "-" + kind;
      queues.add(new SteadyQueue(messaging, name + "-kept", dead, kind, ledger));
      restarted.add(new SteadyQueue(messaging, name + "-restarted", dead, kind, ledger));
      queues.add(restarted.get(restarted.size() - 1));
    }
    messaging
        .consumer(dead)
        .subscription(Broker.SUBSCRIPTION)
        .start(each -> ledger.found("dead letters", each.value(), each.message().headers()));
  }

  private void runRounds(Ledger ledger) throws InterruptedException {
    int rounds = minutes * ROUNDS_PER_MINUTE;
    ledger.reserve(rounds * (int) BURST.dividedBy(STEP) * (queues.size() + 1) * MESSAGES_PER_STEP);
    Growth growth = new Growth(rounds);
    for (int round = 1; round <= rounds; round++) {
      burst();
      TimeUnit.MILLISECONDS.sleep(SILENCE.toMillis());
      Growth.Level level = Growth.Level.now();
      growth.add(level);
      if (round % ROUNDS_PER_MINUTE == 0) {
        System.out.printf(
            "minute %d: %s; %d confirmed, %d unfinished, %d restarts%n",
            round / ROUNDS_PER_MINUTE,
            level,
            ledger.total(Ledger.CONFIRMED),
            ledger.missing().size(),
            restarts);
      }
    }
    System.out.println(growth);
    growth.violations().forEach(ledger::violation);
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
