package io.floatvalve.benchmarks.outbox;

import static io.floatvalve.benchmarks.outbox.Figure.Best.HIGHEST;
import static io.floatvalve.benchmarks.outbox.Figure.Best.LOWEST;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import java.util.List;
import java.util.stream.Stream;

/** The JVM of a contestant. It warms up, measures its rows and prints their figures. */
public final class Measurements {
  private static final int PREFETCH = 1_000;

  private final Contestant contestant;
  private final Database database;
  private final Broker broker;
  private final double scale;

  private Measurements(String[] args) throws Exception {
    contestant = Contestant.valueOf(args[0]);
    database = new Database(args[1], contestant.isPeer());
    broker =
        args[2].startsWith("pulsar:")
            ? new PulsarBroker(args[2])
            : new RabbitBroker(args[2], args[3]);
    scale = Double.parseDouble(args[4]);
  }

  /** Takes the contestant, the URLs of database and broker, the queue type, the scale, and rows. */
  public static void main(String[] args) {
    try {
      new Measurements(args).run(Stream.of(args).skip(5).map(Row::valueOf).toList());
    } catch (Throwable e) { // the threads of the libraries would keep this JVM alive
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    Runtime.getRuntime().halt(0);
  }

  private void run(List<Row> rows) throws Exception {
    if (rows.get(0).jvm == Row.Jvm.COMPARISON) {
      compare(rows);
      return;
    }
    for (Row row : rows) {
      switch (row) {
        case STATEMENTS -> statements();
        case IDLE -> idle();
        case INBOX -> inbox();
        case MILLION -> million();
        case LARGE -> large();
        default -> throw new IllegalArgumentException(row + " has another JVM");
      }
    }
  }

  private void compare(List<Row> rows) throws Exception {
    String destination = broker.newDestination();
    Library library = contestant.start(database, broker, destination);
    Trials trials = new Trials(database, library, broker, destination, PREFETCH);
    trials.backlog(scaled(5_000), 200, 2 * scale);
    trials.writers(8 * scale);
    if (rows.contains(Row.BACKLOG)) {
      Trials.Drain drain = trials.backlog(scaled(30_000), 200, Math.max(2, 5 * scale));
      Figure.print("a backlog with 1,000 keys, messages per second", HIGHEST, drain.rate());
      Figure.print("backlog, ms until the first arrival", drain.firstMillis());
      Figure.print("backlog, out of order", drain.reordered());
      Figure.print("backlog, duplicates", drain.duplicates());
      Figure.print("backlog, still waiting at the time limit", drain.missing());
    }
    if (rows.contains(Row.WRITERS)) {
      Trials.Load load = trials.writers(5 * scale);
      Figure.print("16 writers, arrivals per second", HIGHEST, load.arrivalRate());
      Figure.print("16 writers, transactions per second", HIGHEST, load.transactionRate());
      Figure.print("16 writers, out of order", load.arrivals().reordered());
    }
    if (rows.contains(Row.LATENCY)) {
      Trials.Latency latency = trials.latency(4 * scale);
      Figure.print("from the call to the arrival, median in ms", LOWEST, latency.median());
      Figure.print("from the call to the arrival, 99th percentile in ms", LOWEST, latency.p99());
    }
  }

  private void statements() throws Exception {
    StatementCounter counter = new StatementCounter();
    String destination = broker.newDestination();
    Library library = new Floatvalve(counter.wrap(database.pool()), broker, destination);
    Trials trials = new Trials(database, library, broker, destination, PREFETCH);
    trials.writers(4 * scale);
    library.hold();
    long before = counter.count();
    Trials.Load load = trials.writers(4 * scale);
    int arrived = load.arrivals().await(load.committed(), Trials.after(60));
    library.hold();
    requireNone(load.committed() - arrived, load.arrivals().reordered());
    long ours = counter.count() - before - load.committed(); // each commit also inserts an order
    Figure.print("statements for each message, with 16 writers", (double) ours / arrived);
  }

  /** Two instances are idle at the same time, each with destinations of its own. */
  private void idle() throws Exception {
    Outbox.createTables(database.pool());
    try (Messaging first = broker.newMessaging();
        Messaging second = broker.newMessaging()) {
      StatementCounter one = publishOnce(first, 1);
      StatementCounter thirty = publishOnce(second, 30);
      Thread.sleep(2_000); // polls become rarer in silence
      long oneBefore = one.count();
      long thirtyBefore = thirty.count();
      long start = System.nanoTime();
      Thread.sleep(scaled(10_000));
      double seconds = Trials.secondsSince(start);
      String label = "statements per second, idle with ";
      Figure.print(label + "1 publisher", (one.count() - oneBefore) / seconds);
      Figure.print(label + "30 publishers", (thirty.count() - thirtyBefore) / seconds);
    }
  }

  private StatementCounter publishOnce(Messaging messaging, int publishers) throws Exception {
    StatementCounter counter = new StatementCounter();
    Outbox outbox = Outbox.create(counter.wrap(database.pool()), messaging);
    for (int i = 0; i < publishers; i++) {
      OutboxPublisher<String> publisher =
          outbox.open(messaging.publisher(broker.newDestination(), Codec.text()));
      outbox.inTransaction(connection -> publisher.publish(connection, "once"));
    }
    return counter;
  }

  private void inbox() throws Exception {
    InboxTrial trial =
        new InboxTrial(database, broker, contestant == Contestant.FLOATVALVE_IN_SPRING);
    double single = trial.run(scaled(90_000), false);
    double batches = trial.run(scaled(180_000), true);
    Figure.print("an inbox, messages per second", single);
    Figure.print("an inbox with batches of 100, messages per second", batches);
    Figure.print("the ratio of these two", batches / single);
  }

  private void million() throws Exception {
    String destination = broker.newDestination();
    Library library = contestant.start(database, broker, destination);
    Trials trials = new Trials(database, library, broker, destination, PREFETCH);
    trials.backlog(scaled(100_000), 200, 60);
    drainInSmallHeap(trials, scaled(250_000), 200, "rows");
    drainInSmallHeap(trials, scaled(1_000_000), 200, "rows");
    library.hold();
  }

  private void large() throws Exception {
    String destination = broker.newDestination();
    Library library = contestant.start(database, broker, destination);
    // The judge shares the heap, so it prefetches little.
    Trials trials = new Trials(database, library, broker, destination, 8);
    drainInSmallHeap(trials, scaled(2_000), 1_000_000, "rows of 1 MB");
    library.hold();
  }

  private static void drainInSmallHeap(Trials trials, int rows, int bytes, String unit)
      throws Exception {
    Trials.Drain drain = trials.backlog(rows, bytes, 240);
    requireNone(drain.missing(), drain.reordered());
    String label = "a backlog of " + Table.format(rows) + " " + unit + " in a heap of 128 MB, ";
    Figure.print(label + "seconds", drain.seconds());
    Figure.print(label + "duplicates", drain.duplicates());
  }

  private static void requireNone(int missing, int reordered) {
    if (missing + reordered > 0) {
      throw new IllegalStateException(
          missing + " messages have not arrived, and " + reordered + " were out of order");
    }
  }

  private int scaled(int count) {
    return (int) Math.round(count * scale);
  }
}
