package io.floatvalve.faults.backlog;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.floatvalve.Delivery;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.ledger.Violation;
import io.floatvalve.faults.run.Waiting;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.BitSet;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * A queue that a plain client fills with a range of numbered messages. Any thread may call any
 * method.
 */
final class RabbitBacklog {
  final String queue;
  private final RabbitNode node;
  private final Ledger ledger;
  private int first;
  private int end;

  /** Declares the queue on {@code node}, which becomes the leader of a quorum queue. */
  RabbitBacklog(RabbitNode node, String queue, Map<String, Object> arguments, Ledger ledger)
      throws Exception {
    this.node = node;
    this.queue = queue;
    this.ledger = ledger;
    try (Connection connection = RabbitBroker.connectPlainly(node)) {
      connection.createChannel().queueDeclare(queue, true, false, false, arguments);
    }
  }

  /** Publishes the numbers from {@code from} to {@code to - 1}, and waits for the confirms. */
  void publish(int from, int to) throws Exception {
    synchronized (this) {
      first = end == 0 ? from : first;
      end = to;
    }
    try (Connection connection = RabbitBroker.connectPlainly(node)) {
      Channel channel = connection.createChannel();
      channel.confirmSelect();
      for (int number = from; number < to; number++) {
        var properties =
            RabbitBroker.properties(number).messageId(Integer.toString(number)).build();
        channel.basicPublish("", queue, properties, Messages.payload(number));
      }
      channel.waitForConfirmsOrDie(60_000);
    }
    IntStream.range(from, to).forEach(ledger::confirmed);
  }

  synchronized void handled(Delivery<byte[]> delivery) {
    ledger.handled(delivery.value(), delivery.message().headers());
  }

  /** A message overtakes if an earlier one with its key has never been handled. */
  synchronized void handledInOrder(Delivery<byte[]> delivery, IntFunction<String> keyOf) {
    int number = Messages.number(delivery.value());
    String key = keyOf.apply(number);
    ledger.unaccounted(first, number).stream()
        .filter(earlier -> keyOf.apply(earlier).equals(key))
        .findFirst()
        .ifPresent(
            earlier -> {
              ledger.count("overtook their key");
              ledger.judge(earlier, Violation.OVERTAKEN, true);
            });
    handled(delivery);
  }

  synchronized BitSet unhandled() {
    return ledger.unaccounted(first, end);
  }

  synchronized int left() {
    return unhandled().cardinality();
  }

  /**
   * Waits until at most {@code messages} are left. Returns false if none was handled for {@code
   * patience}.
   */
  boolean awaitLeft(int messages, Duration patience) throws InterruptedException {
    while (true) {
      int before = left();
      if (before <= messages) {
        return true;
      }
      if (!Waiting.until(() -> left() < before, patience)) {
        return false;
      }
    }
  }
}
