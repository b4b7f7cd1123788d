package io.floatvalve.faults.heap;

import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.heap.SmallService.Phase;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.faults.run.Waiting;
import java.time.Duration;
import java.util.List;

/**
 * A service with a backlog loses first its database and then its broker. It must survive both in a
 * small heap. The episodes differ in the size of the messages, and in the consumers.
 *
 * <p>The service has ten consumers and four publishers, and runs with {@code -Xmx128m} on one CPU.
 * It must handle the whole backlog, and get an outcome for each publish. The live heap that an
 * episode prints is measured every three seconds, after a full garbage collection.
 */
public final class SmallHeapScenario extends Scenario {
  /** The messages in the queue of each consumer, and how many consumers are not ordered. */
  private record Backlog(int messages, int size, int unordered) {}

  private static final List<Backlog> BACKLOGS =
      List.of(
          new Backlog(3_000, 10_000, 5),
          new Backlog(15_000, 100, 5),
          new Backlog(300, 100_000, 5),
          new Backlog(3_000, 10_000, 0));

  /** It is longer than the longest default retry delay. */
  private static final Duration LIMIT = Duration.ofMinutes(7);

  private final Broker broker;
  private final Runnable stopBroker;
  private final Runnable startBroker;
  private final int seconds;

  /** Starts a broker. Each outage lasts for {@code seconds}. */
  public SmallHeapScenario(BrokerType type, int seconds) {
    this.seconds = seconds;
    if (type == BrokerType.RABBIT) {
      RabbitBroker rabbit = own(RabbitBroker.start(1));
      broker = rabbit;
      stopBroker = rabbit.node()::stop;
      startBroker = rabbit.node()::restart;
    } else {
      PulsarBroker pulsar = own(PulsarBroker.start());
      broker = pulsar;
      stopBroker = pulsar.node::stop;
      startBroker = pulsar.node::restart;
    }
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    Backlog backlog = BACKLOGS.get(Math.floorMod(draw.episode - 1, BACKLOGS.size()));
    int size = draw.oneOf("bytes", List.of(backlog.size));
    int unordered = draw.oneOf("unordered", List.of(backlog.unordered));
    int total = SmallService.CONSUMERS * backlog.messages;
    prepare(name, backlog, ledger);
    try (var service =
        new ServiceProcess(ledger, broker.address(), name, "" + size, "" + unordered)) {
      Waiting.until(() -> !service.isAlive() || ledger.total(Ledger.PUBLISHED) > total, LIMIT);
      service.survive(seconds);
      stopBroker.run();
      try {
        service.enter(Phase.NO_BROKER);
        service.survive(seconds);
        service.enter(Phase.HEALTHY);
      } finally {
        startBroker.run();
      }
      Waiting.until(() -> !service.isAlive() || ledger.unaccounted(0, total).isEmpty(), LIMIT);
      service.stop();
    }
    for (int i = 0; i < SmallService.PUBLISHERS; i++) {
      drain(
          name + "-out-" + i,
          (payload, headers) -> ledger.account("found", Messages.number(payload)));
    }
  }

  private void prepare(String name, Backlog backlog, Ledger ledger) {
    try (Messaging messaging = broker.connect()) {
      for (int i = 0; i < SmallService.PUBLISHERS; i++) {
        create(messaging, name + "-out-" + i);
      }
      for (int i = 0; i < SmallService.CONSUMERS; i++) {
        create(messaging, name + "-in-" + i);
        try (var publisher = messaging.publisher(name + "-in-" + i).open()) {
          for (int n = i * backlog.messages; n < (i + 1) * backlog.messages; n++) {
            var unused = ledger.publish(publisher, SmallService.message(n, backlog.size));
          }
        }
      }
    }
  }

  private void create(Messaging messaging, String destination) {
    if (broker instanceof PulsarBroker pulsar) {
      pulsar.createTopic(destination, 0);
    } else {
      messaging.declare(destination);
    }
  }

  private void drain(String destination, Broker.Reader reader) throws Exception {
    if (broker instanceof PulsarBroker pulsar) {
      try (var client = pulsar.connectPlainly()) {
        pulsar.drain(client, destination, reader);
      }
    } else {
      ((RabbitBroker) broker).drain(destination, reader);
    }
  }
}
