package io.floatvalve.faults.backlog;

import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.LoggedWarnings;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.SingleConsumer;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Kills the node to which four consumers of quorum queues are connected: two are ordered, one has
 * turned slow, and one backs off.
 *
 * <p>The ordered consumers must handle all messages while the node is down. One of them is a single
 * active consumer, and must also keep its order. The other two consumers may have cancelled a
 * consumer tag. Before 4.3, RabbitMQ does not requeue the messages of such a tag, so they may stay
 * unacknowledged if Floatvalve has logged a warning.
 */
public final class NodeCrashesScenario extends Scenario {
  private static final int MESSAGES = 2_500;
  private static final int HANDLED_FIRST = 1_000;
  private static final Duration TROUBLE = Duration.ofSeconds(10);
  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final Duration STUCK_AFTER = Duration.ofSeconds(5);

  private final LoggedWarnings warnings = new LoggedWarnings();
  private final List<RabbitNode> nodes = own(RabbitBroker.start(3)).nodes();

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    // From 4.3 on, a queue waits this long for a lost node before it requeues. The default is 60 s.
    nodes.forEach(
        each -> each.eval("application:set_env(rabbit, consumer_disconnected_timeout, 1000)."));
    List<RabbitNode> shuffled = new ArrayList<>(nodes);
    Collections.shuffle(shuffled, draw.random());
    RabbitNode killed = shuffled.get(0);
    RabbitNode leader = shuffled.get(draw.chance("the leader is killed", 0.5) ? 0 : 1);
    RabbitBacklog single = fill(leader, name + "-single-active", 0, ledger);
    RabbitBacklog slow = fill(leader, name + "-slow", MESSAGES, ledger);
    RabbitBacklog backingOff = fill(leader, name + "-backing-off", 2 * MESSAGES, ledger);
    RabbitBacklog ordered = fill(leader, name + "-ordered", 3 * MESSAGES, ledger);
    Map<String, RabbitBacklog> unordered = Map.of("slow", slow, "backing off", backingOff);
    CountDownLatch crash = new CountDownLatch(1);
    // The client connects to the first address that it can reach.
    String[] uris = shuffled.stream().map(RabbitNode::uri).toArray(String[]::new);
    try (Messaging messaging = RabbitMessaging.builder().uri(uris).build()) {
      messaging.consumer(slow.queue).start(each -> handleSlowly(each, slow, crash));
      messaging
          .consumer(backingOff.queue)
          .backOffOn(ConnectException.class)
          .start(each -> handleOrFail(each, backingOff, crash));
      slow.awaitLeft(MESSAGES - HANDLED_FIRST, PATIENCE);
      backingOff.awaitLeft(MESSAGES - HANDLED_FIRST, PATIENCE);
      int orderedMillis = draw.oneOf("millis of ordered work", List.of(1_000, 3_000, 8_000));
      Thread.sleep(TROUBLE.toMillis() - orderedMillis);
      startOrdered(
          messaging,
          single.queue,
          crash,
          each -> single.handledInOrder(each, NodeCrashesScenario::keyOf));
      startOrdered(messaging, ordered.queue, crash, ordered::handled);
      single.awaitLeft(MESSAGES - 1, PATIENCE);
      ordered.awaitLeft(MESSAGES - 1, PATIENCE);
      Thread.sleep(orderedMillis);
      killed.kill();
      try {
        crash.countDown();
        for (RabbitBacklog each : List.of(single, ordered)) {
          if (!each.awaitLeft(0, PATIENCE)) {
            ledger.violation(each.left() + " wait for the killed node in " + each.queue);
          }
        }
        for (var each : unordered.entrySet()) {
          if (!each.getValue().awaitLeft(0, STUCK_AFTER)) {
            ledger.count(
                each.getKey() + ": unhandled while the node is down", each.getValue().left());
            ledger.count(
                each.getKey() + ": unacknowledged while the node is down",
                unacknowledged(each.getValue().queue));
          }
        }
      } finally {
        killed.restart();
      }
      single.awaitLeft(0, STUCK_AFTER);
      ordered.awaitLeft(0, STUCK_AFTER);
      for (var each : unordered.entrySet()) {
        judgeUnordered(each.getKey(), each.getValue(), ledger);
      }
    }
  }

  private static RabbitBacklog fill(RabbitNode node, String queue, int first, Ledger ledger)
      throws Exception {
    Map<String, Object> arguments = new HashMap<>(Map.of("x-queue-type", "quorum"));
    if (queue.endsWith("-single-active")) {
      arguments.put("x-single-active-consumer", true);
    }
    RabbitBacklog backlog = new RabbitBacklog(node, queue, arguments, ledger);
    backlog.publish(first, first + MESSAGES);
    return backlog;
  }

  private static void startOrdered(
      Messaging messaging, String queue, CountDownLatch crash, Consumer<Delivery<byte[]>> handled) {
    SingleConsumer.assume(messaging.consumer(queue))
        .orderedBy(message -> keyOf(Messages.number(message.payload())))
        .start(
            delivery -> {
              // One key falls behind, so that its messages wait in memory at the crash.
              boolean slow = Messages.number(delivery.value()) % 10 == 0 && crash.getCount() > 0;
              Thread.sleep(slow ? 100 : 5);
              handled.accept(delivery);
            });
  }

  private static String keyOf(int number) {
    return "key " + number % 10;
  }

  private static void handleSlowly(
      Delivery<byte[]> delivery, RabbitBacklog backlog, CountDownLatch crash)
      throws InterruptedException {
    if (backlog.left() <= MESSAGES - HANDLED_FIRST) {
      var unused = crash.await(2, TimeUnit.SECONDS);
    }
    backlog.handled(delivery);
  }

  private static void handleOrFail(
      Delivery<byte[]> delivery, RabbitBacklog backlog, CountDownLatch crash)
      throws ConnectException {
    if (backlog.left() <= MESSAGES - HANDLED_FIRST && crash.getCount() > 0) {
      throw new ConnectException("a planned outage");
    }
    backlog.handled(delivery);
  }

  private void judgeUnordered(String kind, RabbitBacklog backlog, Ledger ledger)
      throws InterruptedException {
    boolean warned =
        warnings.lines().stream()
            .anyMatch(line -> line.contains("'" + backlog.queue) && line.contains("before 4.3"));
    ledger.count(kind + ": warnings", warned ? 1 : 0);
    if (backlog.awaitLeft(0, STUCK_AFTER)) {
      return;
    }
    int unacknowledged = unacknowledged(backlog.queue);
    ledger.count(kind + ": unacknowledged after the node has returned", unacknowledged);
    if (warned && !nodes.get(0).isAtLeast("4.3") && unacknowledged >= backlog.left()) {
      backlog.unhandled().stream()
          .forEach(each -> ledger.knownLimit(each, "stuck after a node crash"));
    } else {
      backlog.awaitLeft(0, PATIENCE);
    }
  }

  /** Includes the retry queue. */
  private int unacknowledged(String queue) {
    return nodes.stream()
        .filter(RabbitNode::isRunning)
        .findFirst()
        .orElseThrow()
        .ctl("list_queues", "--silent", "name", "messages_unacknowledged")
        .lines()
        .filter(line -> line.startsWith(queue))
        .mapToInt(line -> Integer.parseInt(line.substring(line.indexOf('\t') + 1)))
        .sum();
  }

  @Override
  public void close() {
    try (warnings) {
      super.close();
    }
  }
}
