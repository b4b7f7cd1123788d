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
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Runs a light, mixed load with restarts on both brokers. Heap and threads must stay level, and
 * good messages must keep flowing in each {@link TroubledQueue}. It has one episode.
 *
 * <p>Each troubled queue must handle 95 % of its good messages within 5 seconds, in every minute
 * except the first of the trouble. One minute after the load, each confirmed message must be
 * handled or be a dead letter. The heap may grow by 4 MB, and the threads by 5 ({@link Growth}).
 * The brokers have their default timeouts, so a run of 70 minutes includes two of RabbitMQ's
 * consumer timeouts.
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

  private final List<TroubledQueue> troubled = new ArrayList<>();
  private int restarts;

  public SteadyScenario(int minutes) {
    this.minutes = minutes;
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws InterruptedException {
    Path logs =
        Path.of(
            System.getProperty("floatvalve.scratch", "target"),
            "steady-" + System.currentTimeMillis());
    System.out.println("The latency logs are in " + logs);
    RabbitBroker rabbitBroker = own(RabbitBroker.start(1));
    try (Messaging rabbit = rabbitBroker.connect();
        Messaging pulsar = own(PulsarBroker.start()).connect()) {
      try {
        rabbit.logLatencies(logs.resolve("rabbit"));
        pulsar.logLatencies(logs.resolve("pulsar"));
        start(rabbit, "rabbit", ledger);
        start(pulsar, "pulsar", ledger);
        startTrouble(rabbit, "rabbit", rabbitBroker.node().version().startsWith("4.2."), ledger);
        startTrouble(pulsar, "pulsar", true, ledger);
        runRounds(ledger);
        troubled.forEach(TroubledQueue::repair);
        if (!Waiting.until(ledger::isSettled, WAIT_LIMIT)) {
          ledger.violation(
              "messages are unfinished after the load: " + rabbit.explain() + pulsar.explain());
        }
      } finally {
        troubled.forEach(TroubledQueue::repair);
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

  private void startTrouble(Messaging messaging, String broker, boolean adapts, Ledger ledger) {
    for (TroubledQueue.Trouble trouble : TroubledQueue.Trouble.values()) {
      troubled.add(new TroubledQueue(messaging, broker + "-" + trouble, trouble, adapts, ledger));
    }
  }

  private void runRounds(Ledger ledger) throws InterruptedException {
    int rounds = minutes * ROUNDS_PER_MINUTE;
    long inBurst = BURST.dividedBy(STEP) * (queues.size() + 1) * MESSAGES_PER_STEP;
    long besideTrouble = BURST.plus(SILENCE).dividedBy(STEP) * troubled.size();
    ledger.reserve(rounds * (int) (inBurst + besideTrouble));
    Growth growth = new Growth(rounds);
    for (int round = 1; round <= rounds; round++) {
      int healthyRounds = healthyMinutes() * ROUNDS_PER_MINUTE;
      if (round == healthyRounds + 1) {
        System.out.println("The trouble begins at " + Instant.now());
      }
      // Bad messages stay in memory, so after the warm-up they would look like a leak.
      boolean addsBadMessages = round > healthyRounds && round <= rounds / 4;
      burst(addsBadMessages);
      silence(addsBadMessages);
      Growth.Level level = Growth.Level.now();
      growth.add(level);
      if (round % ROUNDS_PER_MINUTE == 0) {
        System.out.printf(
            "minute %d: %s; %d confirmed, %d unfinished, %d restarts; beside trouble, %s%n",
            round / ROUNDS_PER_MINUTE,
            level,
            ledger.total(Ledger.CONFIRMED),
            ledger.missing().size(),
            restarts,
            judgeProgress(round / ROUNDS_PER_MINUTE, ledger));
      }
    }
    System.out.println(growth);
    growth.violations().forEach(ledger::violation);
  }

  /** A report of the latency logs needs some healthy time, to show when the trouble began. */
  private int healthyMinutes() {
    return minutes / 20;
  }

  /** In the first minute of the trouble, a consumer still learns which messages keep failing. */
  private Punctuality.Result judgeProgress(int minute, Ledger ledger) {
    var total = new Punctuality.Result(0, 0);
    for (TroubledQueue queue : troubled) {
      Punctuality.Result result = queue.punctuality.endPeriod(System.nanoTime());
      if (minute != healthyMinutes() + 1 && !result.isEnough()) {
        String text = "in minute %d, '%s' has handled %s".formatted(minute, queue.name, result);
        System.out.println(text);
        ledger.violation(text);
      }
      total = total.plus(result);
    }
    return total;
  }

  /** Only the queues with trouble get messages, because their traffic must be steady. */
  private void silence(boolean addsBadMessages) throws InterruptedException {
    for (long steps = SILENCE.dividedBy(STEP); steps > 0; steps--) {
      troubled.forEach(queue -> queue.publish(addsBadMessages));
      TimeUnit.MILLISECONDS.sleep(STEP.toMillis());
    }
  }

  /** In each step, one queue is closed with messages in flight, and gets a backlog. */
  private void burst(boolean addsBadMessages) throws InterruptedException {
    long end = System.nanoTime() + BURST.toNanos();
    while (end - System.nanoTime() > 0) {
      long next = System.nanoTime() + STEP.toNanos();
      SteadyQueue chosen = restarted.get(restarts++ % restarted.size());
      queues.forEach(queue -> queue.publish(MESSAGES_PER_STEP));
      troubled.forEach(queue -> queue.publish(addsBadMessages));
      chosen.stopConsumer();
      chosen.publish(MESSAGES_PER_STEP);
      chosen.restartPublisher();
      chosen.startConsumer();
      TimeUnit.NANOSECONDS.sleep(next - System.nanoTime());
    }
  }
}
