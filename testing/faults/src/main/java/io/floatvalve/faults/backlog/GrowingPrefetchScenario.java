package io.floatvalve.faults.backlog;

import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.SingleConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Interrupts single active {@code orderedBy} consumers of quorum queues while their prefetch grows.
 * One key fails until the end. The consumers of eight queues start one after the other, so that a
 * restart, a cut or the crash of their node meets each in another step. Some queues get a standby
 * on another node shortly before the crash. No message may overtake its key.
 */
public final class GrowingPrefetchScenario extends Scenario {
  private static final int QUEUES = 8;
  private static final int MESSAGES = 1_500;
  private static final int KEYS = 10;
  private static final Duration PATIENCE = Duration.ofSeconds(45);

  private final List<RabbitNode> nodes = own(RabbitBroker.start(3)).nodes();
  private volatile boolean failing;

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    nodes.forEach(
        each -> each.eval("application:set_env(rabbit, consumer_disconnected_timeout, 1000)."));
    List<RabbitNode> shuffled = new ArrayList<>(nodes);
    Collections.shuffle(shuffled, draw.random());
    RabbitNode killed = shuffled.get(0);
    List<RabbitBacklog> backlogs = new ArrayList<>();
    for (int i = 0; i < QUEUES; i++) {
      backlogs.add(fill(name, i, draw.random(), ledger));
    }
    nodes.forEach(RabbitNode::syncDeclarations);
    failing = true;
    try (FaultProxy proxy = killed.openProxy();
        RabbitMessaging standby = RabbitMessaging.create(shuffled.get(1).uri())) {
      for (int i = draw.oneOf("interruptions before the crash", List.of(0, 2, 4)); i > 0; i--) {
        interruptOnce(proxy, backlogs, draw.random(), ledger);
      }
      try (RabbitMessaging last =
          RabbitMessaging.builder().uri(killed.uri(), shuffled.get(2).uri()).build()) {
        Collections.shuffle(backlogs, draw.random());
        for (RabbitBacklog each : backlogs) {
          start(last, each, 0);
          if (draw.random().nextInt(3) == 0) {
            start(standby, each, draw.random().nextInt(2));
          }
        }
        crashAndFinish(killed, backlogs, ledger);
      }
    }
  }

  private RabbitBacklog fill(String name, int index, Random random, Ledger ledger)
      throws Exception {
    Map<String, Object> arguments =
        new HashMap<>(Map.of("x-queue-type", "quorum", "x-single-active-consumer", true));
    // On 4.3, a preferred standby can leave a dead tag active until then: see quorum-order.md.
    arguments.put("x-consumer-timeout", 40_000);
    if (index % 3 > 0) {
      arguments.put("x-delivery-limit", index % 3 == 1 ? -1 : 100);
    }
    RabbitNode leader = nodes.get(random.nextInt(nodes.size()));
    RabbitBacklog backlog = new RabbitBacklog(leader, name + "-" + index, arguments, ledger);
    backlog.publish(index * MESSAGES, (index + 1) * MESSAGES);
    return backlog;
  }

  private void interruptOnce(
      FaultProxy proxy, List<RabbitBacklog> backlogs, Random random, Ledger ledger)
      throws Exception {
    Collections.shuffle(backlogs, random);
    try (RabbitMessaging instance = RabbitMessaging.create(RabbitBroker.address(proxy))) {
      for (RabbitBacklog each : backlogs) {
        start(instance, each, 0);
        Thread.sleep(random.nextInt(60));
      }
      boolean cuts = random.nextInt(3) > 0;
      ledger.count(cuts ? "cut consumers" : "restarted consumers", QUEUES);
      if (cuts) {
        proxy.refuse().cut(FaultProxy.Cut.RESET);
      }
    }
    proxy.accept();
  }

  private void crashAndFinish(RabbitNode killed, List<RabbitBacklog> backlogs, Ledger ledger)
      throws InterruptedException {
    killed.kill();
    ledger.count("consumers on a killed node", QUEUES);
    try {
      failing = false;
      for (RabbitBacklog each : backlogs) {
        if (!each.awaitLeft(0, Duration.ofSeconds(10))) {
          ledger.count("queues that stood still for over 10 s");
        }
        if (!each.awaitLeft(0, PATIENCE)) {
          ledger.violation(each.left() + " wait for the killed node in " + each.queue);
        }
      }
    } finally {
      killed.restart();
    }
  }

  private void start(RabbitMessaging instance, RabbitBacklog backlog, int priority) {
    SingleConsumer.assume(instance.consumer(backlog.queue).consumerPriority(priority))
        .orderedBy(message -> keyOf(Messages.number(message.payload())))
        .retryDelays(Duration.ofMillis(500))
        .start(
            delivery -> {
              if (failing && Messages.number(delivery.value()) % MESSAGES == 0) {
                delivery.retry();
              } else {
                backlog.handledInOrder(delivery, GrowingPrefetchScenario::keyOf);
              }
            });
  }

  private static String keyOf(int number) {
    return "key " + number % KEYS;
  }
}
