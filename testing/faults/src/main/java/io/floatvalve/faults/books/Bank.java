package io.floatvalve.faults.books;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.jdbc.BatchInboxHandler;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One instance of the service: two writers, a relay, and a consumer each for payments and receipts.
 * A message is the text {@code ACCOUNT:ID} of its entry.
 *
 * <p>It reads a {@link Command} from each line of its input, and stops at the end of it. Each line
 * of its output is something to count, and a number.
 */
final class Bank {
  static final String PAYMENTS = "payments";
  static final String RECEIPTS = "receipts";
  static final String STARTED = "starts";
  static final String PAID_ALL = "writers stopped";

  private static final int WRITERS = 2;
  private static final Logger LOG = LoggerFactory.getLogger(Bank.class);

  enum Command {
    STOP_PAYING,
    EXPLAIN
  }

  private static final class ChangeOfMind extends RuntimeException {
    private static final long serialVersionUID = 1;

    ChangeOfMind() {
      super("the transaction is rolled back on purpose", null, false, false);
    }
  }

  private final DataSource pool;
  private final Messaging messaging;
  private final String prefix;
  private final Outbox outbox;
  private final OutboxPublisher<String> payments;
  private final OutboxPublisher<String> receipts;
  private final Map<String, Integer> printed = new HashMap<>();

  private Bank(DataSource pool, Messaging messaging, String prefix) {
    this.pool = pool;
    this.messaging = messaging;
    this.prefix = prefix;
    outbox = Outbox.create(pool, messaging);
    payments = open(PAYMENTS);
    receipts = open(RECEIPTS);
  }

  /**
   * Takes the addresses of the broker and the database, the prefix of the queues, and the queue
   * that is handled in batches.
   */
  public static void main(String[] args) throws Exception {
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    try (HikariDataSource pool = new HikariDataSource();
        Messaging messaging = connect(args[0])) {
      pool.setJdbcUrl(args[1]);
      pool.setInitializationFailTimeout(-1); // an instance can start during an outage
      Bank bank = new Bank(pool, messaging, args[2]);
      // It can relay long before its consumers have started.
      var unused = timer.scheduleWithFixedDelay(bank::printMetrics, 0, 500, TimeUnit.MILLISECONDS);
      bank.consume(PAYMENTS, args[3].equals(PAYMENTS), bank::book);
      bank.consume(RECEIPTS, args[3].equals(RECEIPTS), Bank::file);
      bank.run();
    } finally {
      timer.shutdown();
    }
  }

  private static Messaging connect(String address) {
    return address.startsWith("amqp")
        ? RabbitMessaging.create(address)
        : PulsarMessaging.create(address);
  }

  private OutboxPublisher<String> open(String queue) {
    return outbox.open(
        messaging
            .publisher(prefix + queue, Codec.text())
            .keyedBy(text -> "account " + account(text)));
  }

  private void consume(String queue, boolean inBatches, BatchInboxHandler<String> handler) {
    var consumer =
        messaging
            .consumer(prefix + queue, Codec.text())
            .subscription(Broker.SUBSCRIPTION)
            .orderedBy(Message::key)
            .concurrency(3)
            .prefetch(50)
            .retryDelays(Duration.ofMillis(100), Duration.ofSeconds(1));
    if (inBatches) {
      consumer.startBatch(20, Duration.ofMillis(20), outbox.batchInbox(handler));
    } else {
      consumer.start(
          outbox.<String>inbox((each, connection) -> handler.handle(List.of(each), connection)));
    }
  }

  private void run() throws IOException, InterruptedException {
    ScheduledExecutorService writers = Executors.newScheduledThreadPool(WRITERS);
    for (int i = 0; i < WRITERS; i++) {
      var unused = writers.scheduleWithFixedDelay(this::write, 0, 300, TimeUnit.MILLISECONDS);
    }
    print(STARTED, 1);
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      if (Command.valueOf(line) == Command.EXPLAIN) {
        LOG.info(messaging.explain());
      } else {
        stop(writers);
        print(PAID_ALL, 1);
      }
    }
    stop(writers);
  }

  private static void stop(ScheduledExecutorService threads) throws InterruptedException {
    threads.shutdown();
    if (!threads.awaitTermination(1, TimeUnit.MINUTES)) {
      throw new IllegalStateException("a thread still waits after a minute");
    }
  }

  private void write() {
    try {
      if (chance(0.5)) {
        outbox.inTransaction(this::pay);
      } else {
        payInOwnTransaction();
      }
    } catch (ChangeOfMind e) {
      print("writers rolled back", 1);
    } catch (SQLException | InterruptedException | RuntimeException e) {
      print("writers failed", 1);
      LOG.warn("A writer has failed: {}", e.toString());
    }
  }

  private void payInOwnTransaction() throws SQLException, InterruptedException {
    try (Connection connection = pool.getConnection()) {
      connection.setAutoCommit(false);
      try {
        pay(connection);
        connection.commit();
      } catch (ChangeOfMind e) {
        connection.rollback();
        throw e;
      }
    }
  }

  private void pay(Connection connection) throws SQLException, InterruptedException {
    int account = ThreadLocalRandom.current().nextInt(Book.ACCOUNTS);
    if (!Book.PAID.tryLock(connection, account)) {
      return;
    }
    for (int left = chance(0.3) ? 3 : 1; left > 0; left--) {
      payments.publish(connection, account + ":" + Book.PAID.add(connection, account, 0, false));
    }
    hesitate(0.1);
  }

  private void book(List<Delivery<String>> deliveries, Connection connection)
      throws SQLException, InterruptedException {
    receipts.publishAll(connection, enter(deliveries, connection, Book.PAID, Book.BOOKED));
    hesitate(0.01);
  }

  private static void file(List<Delivery<String>> deliveries, Connection connection)
      throws SQLException {
    var unused = enter(deliveries, connection, Book.BOOKED, Book.FILED);
  }

  /** Adds an entry for each message, and returns the messages for the new entries. */
  private static List<String> enter(
      List<Delivery<String>> deliveries, Connection connection, Book from, Book to)
      throws SQLException {
    List<String> added = new ArrayList<>();
    for (Delivery<String> each : deliveries) {
      int account = account(each.value());
      long cause = Long.parseLong(each.value().substring(each.value().indexOf(':') + 1));
      added.add(
          account + ":" + to.add(connection, account, cause, !from.contains(connection, cause)));
    }
    return added;
  }

  /** A late commit lets later rows commit first, and gives an early message time to arrive. */
  private static void hesitate(double probability) throws InterruptedException {
    if (chance(probability)) {
      TimeUnit.MILLISECONDS.sleep(200);
    }
    if (chance(probability)) {
      throw new ChangeOfMind();
    }
  }

  /** Prints how the counters have grown. The confirms show which instance relays. */
  private void printMetrics() {
    Map<String, Integer> totals = new HashMap<>();
    for (Metric each : messaging.metrics()) {
      if (each.name().equals("floatvalve.inbox.duplicates")) {
        totals.merge("duplicates skipped", (int) each.value(), Integer::sum);
      } else if (each.name().equals("floatvalve.publisher.messages")) {
        String queue = each.tags().getOrDefault("publisher", "").replace(prefix, "");
        totals.merge(queue + " " + each.tags().get("outcome"), (int) each.value(), Integer::sum);
      }
    }
    totals.forEach((what, total) -> print(what, total - printed.getOrDefault(what, 0)));
    printed.putAll(totals);
  }

  private static void print(String what, int times) {
    if (times > 0) {
      System.out.println(what + ":" + times);
      LOG.info("{}: {}", what, times);
    }
  }

  private static int account(String message) {
    return Integer.parseInt(message.substring(0, message.indexOf(':')));
  }

  private static boolean chance(double probability) {
    return ThreadLocalRandom.current().nextDouble() < probability;
  }
}
