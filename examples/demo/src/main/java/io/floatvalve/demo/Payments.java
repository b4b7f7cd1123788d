package io.floatvalve.demo;

import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.jdbc.OutboxPublisher;
import java.sql.SQLException;
import java.sql.SQLIntegrityConstraintViolationException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Part 2: one {@link Bank} pays another through its outbox and the other's inbox, while faults
 * happen. What the first has debited must equal what the second has credited.
 */
final class Payments {
  private static final int PAYMENTS = 200;
  private static final long OPENING_CENTS = 1_000_000;
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /** One payment in so many is larger than the account. */
  private static final int OVERDRAFT_INTERVAL = 45;

  // The number of the last payment before each fault.
  private static final int CONFIRMS_WITHHELD = 100;
  private static final int CONNECTION_CUT = 105;

  record Payment(int number, long cents) {}

  private final DemoBroker broker;
  private final String queue;
  private final Bank payer;
  private final Bank payee;
  private final OutboxPublisher<Payment> payments;
  private final Set<Payment> received = ConcurrentHashMap.newKeySet();
  private final AtomicInteger duplicates = new AtomicInteger();
  private int committed;
  private int rolledBack;
  private int lostConnections;

  private Payments(DemoBroker broker, Bank payer, Bank payee) {
    this.broker = broker;
    this.payer = payer;
    this.payee = payee;
    queue = broker.createQueue("payments");
    payments =
        payer
            .outbox()
            .open(
                broker
                    .publishing()
                    .publisher(queue, JsonCodec.of(Payment.class))
                    .identifiedBy(payment -> "paid-" + payment.number()));
  }

  /** Throws if the books do not balance, or if one of the faults has not happened. */
  static void show(DemoBroker broker) throws Exception {
    System.out.printf(
        "Sending %,d payments from one H2 database to another, through the outbox and the inbox%n",
        PAYMENTS);
    try (Bank payer = new Bank("payer", OPENING_CENTS, broker.publishing());
        Bank payee = new Bank("payee", 0, broker.consuming())) {
      new Payments(broker, payer, payee).run();
    }
  }

  private void run() throws Exception {
    MessageConsumer consumer = startPayee();
    try (consumer) {
      pay(1, CONFIRMS_WITHHELD);
      awaitAllReceived();
      payWhileConfirmsAreLost();
      pay(CONNECTION_CUT + 1, PAYMENTS);
      awaitAllReceived();
    }
    printCounts();
    requireBalancedBooks();
    if (rolledBack == 0 || lostConnections == 0 || duplicates.get() == 0) {
      throw new IllegalStateException("One of the three faults has not happened");
    }
  }

  private MessageConsumer startPayee() {
    MessageHandler<Payment> credit =
        payee
            .outbox()
            .inbox((delivery, connection) -> Bank.book(connection, delivery.value().cents()));
    return broker
        .consumer(queue, JsonCodec.of(Payment.class))
        .concurrency(1) // all payments change the same row
        .start(
            delivery -> {
              credit.handle(delivery);
              if (!received.add(delivery.value())) {
                duplicates.incrementAndGet();
              }
            });
  }

  private void pay(int first, int last) throws SQLException {
    for (int number = first; number <= last; number++) {
      long cents = number % OVERDRAFT_INTERVAL == 0 ? OPENING_CENTS + 1 : 1_000 + 7L * number;
      pay(new Payment(number, cents));
    }
  }

  /** Publishes first, so that a rollback has a message to undo. */
  private void pay(Payment payment) throws SQLException {
    try {
      payer
          .outbox()
          .inTransaction(
              connection -> {
                payments.publish(connection, payment);
                Bank.book(connection, -payment.cents());
              });
      committed++;
    } catch (SQLIntegrityConstraintViolationException overdrawn) {
      rolledBack++;
    }
  }

  /** The broker stores these payments, but the payer does not learn that, and sends them again. */
  private void payWhileConfirmsAreLost() throws Exception {
    broker.withholdConfirms();
    pay(CONFIRMS_WITHHELD + 1, CONNECTION_CUT);
    await("the payments without confirms", () -> received.size() >= committed);
    lostConnections += broker.cutConnection();
  }

  private void awaitAllReceived() throws Exception {
    await("the payments", () -> received.size() >= committed && payer.hasSentAll());
  }

  private static void await(String what, Callable<Boolean> condition) throws Exception {
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (!condition.call()) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException("Waited " + PATIENCE.toSeconds() + " s for " + what);
      }
      Thread.sleep(10);
    }
  }

  private void printCounts() {
    System.out.printf("%n%-16s %5s  %s%n", "FAULT", "COUNT", "WHAT HAPPENED");
    printFault(
        "rollback", rolledBack, "The payment was in the outbox, but would overdraw the account.");
    printFault(
        "lost connection",
        lostConnections,
        "The payer's connection to the broker was cut before the confirms.");
    printFault("duplicate", duplicates.get(), "The payment was sent again, and arrived twice.");
    System.out.printf(
        "%nCommitted: %,d payments. Received: %,d, in %,d deliveries.%n",
        committed, received.size(), received.size() + duplicates.get());
  }

  private static void printFault(String name, int count, String meaning) {
    System.out.printf("%-16s %,5d  %s%n", name, count, meaning);
  }

  private void requireBalancedBooks() throws SQLException {
    long debited = -payer.bookedCents();
    long credited = payee.bookedCents();
    System.out.printf("Debited: %,.2f. Credited: %,.2f.%n", debited / 100.0, credited / 100.0);
    if (debited != credited) {
      throw new IllegalStateException("The books do not balance");
    }
    System.out.println("The books balance.");
  }
}
