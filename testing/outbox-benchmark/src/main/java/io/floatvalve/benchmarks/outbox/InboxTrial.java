package io.floatvalve.benchmarks.outbox;

import static io.floatvalve.testkit.Eventually.eventually;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.jdbc.Outbox;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collections;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Drains a full queue through an inbox, whose handler inserts an order for each message. */
final class InboxTrial {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  private final Database database;
  private final Broker broker;
  private final boolean inSpring;

  InboxTrial(Database database, Broker broker, boolean inSpring) {
    this.inSpring = inSpring;
    this.database = database;
    this.broker = broker;
  }

  /** Returns the messages per second of the last third. The others let the compilers finish. */
  double run(int messages, boolean batches) throws Exception {
    Outbox.createTables(database.pool());
    database.truncate("floatvalve_inbox");
    database.truncate("orders");
    String destination = broker.newDestination();
    CountDownLatch left = new CountDownLatch(messages);
    double rate;
    try (Messaging messaging = broker.newMessaging()) {
      fill(messaging, destination, messages);
      Runnable consumer = prepare(messaging, destination, batches, left);
      consumer.run();
      eventually().atMost(LIMIT).until(() -> left.getCount() <= messages / 3);
      long start = System.nanoTime();
      long measured = left.getCount();
      left.await(LIMIT.toSeconds(), TimeUnit.SECONDS);
      rate = measured / Trials.secondsSince(start);
    }
    int orders = database.count("orders");
    if (orders != messages) {
      throw new IllegalStateException(messages + " messages have led to " + orders + " orders");
    }
    return rate;
  }

  /** Returns a task that starts the consumer. */
  private Runnable prepare(
      Messaging messaging, String destination, boolean batches, CountDownLatch left) {
    if (inSpring) {
      var listeners = InboxListeners.prepare(database.pool(), messaging, destination, left);
      return () -> listeners.start(batches ? "batches" : "single");
    }
    Outbox outbox = Outbox.create(database.pool(), messaging);
    ConsumerBuilder<String> builder =
        messaging.consumer(destination, Codec.text()).subscription(Broker.SUBSCRIPTION);
    return () -> {
      MessageConsumer unused =
          batches
              ? builder.startBatch(
                  100,
                  Duration.ofMillis(20),
                  outbox.batchInbox((batch, connection) -> book(connection, batch.size(), left)))
              : builder.start(outbox.inbox((delivery, connection) -> book(connection, 1, left)));
    };
  }

  private static void fill(Messaging messaging, String destination, int messages) {
    try (Publisher<String> publisher =
        messaging
            .publisher(destination, Codec.text())
            .identifiedBy(text -> UUID.randomUUID().toString())
            .open()) {
      publisher.publishAll(Collections.nCopies(messages, Trials.padding(200)));
    }
  }

  static void book(Connection connection, int count, CountDownLatch left) throws SQLException {
    Library.insertOrders(connection, count);
    for (int i = 0; i < count; i++) {
      left.countDown();
    }
  }
}
