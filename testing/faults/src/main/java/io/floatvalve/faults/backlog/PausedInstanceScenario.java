package io.floatvalve.faults.backlog;

import io.floatvalve.MessageConsumer;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.faults.setups.RabbitDeliveries;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.net.ConnectException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Pauses one of two instances, or lets it back off, on a queue with random arguments. The healthy
 * instance may restart meanwhile. After it has run for 10 seconds, the frames must show at most two
 * unacknowledged messages in the other instance.
 */
public final class PausedInstanceScenario extends Scenario {
  private static final int MESSAGES = 1_500;
  private static final int MAX_HELD = 2;
  private static final Duration HAND_OVER = Duration.ofSeconds(10);
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final RabbitNode node = own(RabbitBroker.start(1)).node();

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    boolean pauses = draw.oneOf("instance", List.of("paused", "backs off")).equals("paused");
    boolean restarts = draw.chance("the healthy instance restarts", 0.5);
    Map<String, Object> arguments = drawArguments(draw);
    RabbitBacklog backlog = new RabbitBacklog(node, name, arguments, ledger);
    AtomicBoolean outage = new AtomicBoolean();
    try (FaultProxy proxy = FaultProxy.to(node.host(), node.port());
        RabbitMessaging healthy = RabbitMessaging.create(node.uri())) {
      AmqpTap tap = AmqpTap.on(proxy, Integer.MAX_VALUE);
      MessageConsumer running = start(healthy, backlog, arguments, new AtomicBoolean());
      try (RabbitMessaging other = RabbitMessaging.create(RabbitBroker.address(proxy))) {
        MessageConsumer troubled = start(other, backlog, arguments, outage);
        backlog.publish(0, MESSAGES);
        backlog.awaitLeft(MESSAGES / 2, PATIENCE);
        if (pauses) {
          troubled.pause(Duration.ofSeconds(1));
        } else {
          outage.set(true);
        }
        if (restarts) {
          running.close();
        }
        backlog.publish(MESSAGES, 2 * MESSAGES);
        if (restarts) {
          Thread.sleep(3_000);
          start(healthy, backlog, arguments, new AtomicBoolean());
        }
        Thread.sleep(HAND_OVER.toMillis());
        int held = RabbitDeliveries.countKept(tap.events());
        ledger.count("held after 10 seconds", held);
        if (held > MAX_HELD) {
          ledger.violation(held + " wait in an instance that cannot handle them");
        }
      }
      backlog.awaitLeft(0, PATIENCE);
    }
  }

  /** No limit is so low that the broker would drop a message of a plain client. */
  private static Map<String, Object> drawArguments(Draw draw) {
    String type = draw.oneOf("queue", List.of("classic", "quorum", "quorum"));
    Map<String, Object> arguments = new HashMap<>(Map.of("x-queue-type", type));
    maybePut(draw, arguments, "x-message-ttl", 600_000);
    maybePut(draw, arguments, "x-max-length", 100_000);
    maybePut(draw, arguments, "x-overflow", "reject-publish");
    maybePut(draw, arguments, "x-expires", 600_000);
    maybePut(draw, arguments, "x-dead-letter-exchange", "amq.fanout");
    if (type.equals("quorum")) {
      maybePut(draw, arguments, "x-delivery-limit", 5);
      maybePut(draw, arguments, "x-quorum-initial-group-size", 3);
    } else {
      maybePut(draw, arguments, "x-max-priority", 5);
    }
    return arguments;
  }

  private static void maybePut(Draw draw, Map<String, Object> arguments, String key, Object value) {
    if (draw.chance(key, 0.4)) {
      arguments.put(key, value);
    }
  }

  private static MessageConsumer start(
      RabbitMessaging instance,
      RabbitBacklog backlog,
      Map<String, Object> arguments,
      AtomicBoolean outage) {
    var consumer = instance.consumer(backlog.queue);
    if (arguments.containsKey("x-expires") && arguments.containsValue("classic")) {
      // Such a queue has no retry queue by default, and an instance needs one to pass messages on.
      consumer.retryQueue(backlog.queue + ".retry");
    }
    return consumer
        .backOffOn(ConnectException.class)
        .start(
            delivery -> {
              if (outage.get()) {
                throw new ConnectException("a planned outage");
              }
              Thread.sleep(20);
              backlog.handled(delivery);
            });
  }
}
