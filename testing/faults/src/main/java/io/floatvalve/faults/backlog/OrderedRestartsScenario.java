package io.floatvalve.faults.backlog;

import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Restarts an {@code orderedBy} consumer of a quorum queue, or cuts its connection, ten times while
 * it works through a backlog. No message may overtake its key. One slow key has a tenth of the
 * messages, so that its messages wait in memory while later ones are acknowledged.
 */
public final class OrderedRestartsScenario extends Scenario {
  private static final int MESSAGES = 8_000;
  private static final int INTERRUPTIONS = 10;
  private static final Duration PATIENCE = Duration.ofSeconds(45);

  private final RabbitNode node = own(RabbitBroker.start(1)).node();

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    Map<String, Object> arguments = new HashMap<>(Map.of("x-queue-type", "quorum"));
    if (draw.chance("no delivery limit", 0.5)) {
      arguments.put("x-delivery-limit", -1);
    }
    if (draw.chance("single active", 0.3)) {
      arguments.put("x-single-active-consumer", true);
    }
    int millis = draw.oneOf("millis for the frequent key", List.of(25, 40));
    RabbitBacklog backlog = new RabbitBacklog(node, name, arguments, ledger);
    backlog.publish(0, MESSAGES);
    try (FaultProxy proxy = FaultProxy.to(node.host(), node.port())) {
      Messaging instance = start(proxy, backlog, millis);
      try {
        for (int i = 0; i < INTERRUPTIONS && backlog.left() > 0; i++) {
          backlog.awaitLeft(backlog.left() - 1, PATIENCE);
          Thread.sleep(draw.random().nextInt(2_500));
          if (draw.random().nextBoolean()) {
            ledger.count("restarts");
            instance.close();
            instance = start(proxy, backlog, millis);
          } else {
            ledger.count("cuts");
            proxy.cut(FaultProxy.Cut.RESET);
          }
        }
        backlog.awaitLeft(0, PATIENCE);
      } finally {
        instance.close();
      }
    }
  }

  private static Messaging start(FaultProxy proxy, RabbitBacklog backlog, int millis) {
    Messaging instance = RabbitMessaging.create(RabbitBroker.address(proxy));
    instance
        .consumer(backlog.queue)
        .orderedBy(message -> keyOf(Messages.number(message.payload())))
        .start(
            delivery -> {
              Thread.sleep(Messages.number(delivery.value()) % 10 == 0 ? millis : 2);
              backlog.handledInOrder(delivery, OrderedRestartsScenario::keyOf);
            });
    return instance;
  }

  private static String keyOf(int number) {
    return number % 10 == 0 ? "frequent" : "key " + number % 199;
  }
}
