package io.floatvalve.benchmarks.incidents;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.LatencyLog;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.testkit.SingleConsumer;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The consuming service, in a process of its own that ends with its input. It prints an empty line
 * when it is ready, and then the number and the age of each message at the end of its last attempt.
 */
record Billing(Scenario scenario, Shape shape, int instance) {
  private static final int ATTEMPTS_OF_BAD_MESSAGES = 3;

  /**
   * The arguments are the scenario, the queue, the folder of the logs, the URL, the listener, the
   * shape and the number of the instance.
   */
  public static void main(String[] args) throws IOException {
    try (LatencyLog fine = LatencyLog.open(Path.of(args[2], "1s"), Duration.ofSeconds(1));
        Messaging messaging = new Address(args[3], args[4].isEmpty() ? null : args[4]).connect()) {
      messaging.logLatencies(Path.of(args[2], "10s"));
      fine.add(
          "billing",
          new Billing(Scenario.valueOf(args[0]), Shape.valueOf(args[5]), Integer.parseInt(args[6]))
                  .start(messaging, args[1])
              ::latency);
      System.out.println();
      System.in.readAllBytes();
    }
  }

  private MessageConsumer start(Messaging messaging, String queue) {
    ConsumerBuilder<byte[]> builder =
        messaging.consumer(queue).name("billing").subscription(Broker.SUBSCRIPTION);
    if (scenario == Scenario.ORDERED_OUTAGE) {
      SingleConsumer.assume(builder).ordered();
    } else {
      builder.concurrency(4);
    }
    if (scenario.hasKeys()) {
      SingleConsumer.assume(builder).orderedBy(Message::key);
    }
    if (scenario.backsOff()) {
      builder.backOffOn(ConnectException.class);
    }
    if (scenario.hasBadMessages()) {
      builder.deadLetter(queue + ".dead").maxAttempts(ATTEMPTS_OF_BAD_MESSAGES);
    }
    return scenario == Scenario.BATCHES || scenario == Scenario.BATCH_OUTAGE
        ? builder.startBatch(20, Duration.ofMillis(500), this::handle)
        : builder.start(delivery -> handle(List.of(delivery)));
  }

  private void handle(List<Delivery<byte[]>> batch) throws InterruptedException, ConnectException {
    Order first = Order.of(batch.get(0).value());
    if (scenario.hasBadMessages() && first.number() % 200 == 100) {
      if (batch.get(0).attempt() == ATTEMPTS_OF_BAD_MESSAGES) {
        print(first);
      }
      throw new IllegalArgumentException("a bad message");
    }
    boolean incident =
        (instance == 0 || !scenario.affectsOneInstance())
            && shape.isIncident((Order.nowMicros() - first.startMicros()) / 1e3);
    Thread.sleep(scenario.callMillis(shape, incident, ThreadLocalRandom.current()));
    if (incident && scenario.failsInIncident(ThreadLocalRandom.current())) {
      throw new ConnectException("the database is down");
    }
    if (incident
        && scenario == Scenario.FAILING_KEY
        && Scenario.TROUBLED_KEY.equals(batch.get(0).message().key())) {
      throw new IllegalStateException("the customer is locked");
    }
    batch.forEach(each -> print(Order.of(each.value())));
  }

  private static void print(Order order) {
    // The first concatenation of a JVM takes many milliseconds, which the age would miss.
    System.out.println(
        String.join(" ", Integer.toString(order.number()), Long.toString(order.ageMicros())));
  }
}
