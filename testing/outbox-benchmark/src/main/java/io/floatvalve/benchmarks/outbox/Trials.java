package io.floatvalve.benchmarks.outbox;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;

/**
 * Puts one library under load. Each trial starts with empty tables. Each key belongs to one writer,
 * so that the numbers of its messages are their order.
 */
final class Trials {
  private static final int WRITERS = 16;
  private static final int BACKLOG_WRITERS = 4;
  private static final int BACKLOG_KEYS = 1_000;
  private static final String SMALL = padding(200);

  /** The rate counts what has arrived within the time limit. */
  record Drain(
      double seconds,
      double rate,
      double firstMillis,
      int missing,
      int reordered,
      int duplicates) {}

  record Load(double transactionRate, double arrivalRate, int committed, Arrivals arrivals) {}

  record Latency(double median, double p99) {}

  private final Database database;
  private final Library library;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private volatile Arrivals arrivals = new Arrivals();

  Trials(Database database, Library library, Broker broker, String destination, int prefetch)
      throws Exception {
    this.database = database;
    this.library = library;
    broker.consume(destination, prefetch, payload -> arrivals.accept(payload));
    awaitRelay();
  }

  /** Stores a backlog, and measures from the start of the relay to the last arrival. */
  Drain backlog(int wanted, int bytes, double limitSeconds) throws Exception {
    reset();
    String padding = padding(bytes);
    int perCommit = Math.max(1, 20_000 / bytes);
    int perWriter = wanted / BACKLOG_WRITERS;
    inParallel(
        BACKLOG_WRITERS,
        writer -> {
          for (int first = 0; first < perWriter; first += perCommit) {
            library.commit(
                IntStream.range(first, Math.min(first + perCommit, perWriter))
                    .map(index -> index * BACKLOG_WRITERS + writer)
                    .mapToObj(n -> Event.of(arrivals.trial(), n % BACKLOG_KEYS, n, padding))
                    .toList());
          }
          return perWriter;
        });
    library.hold();
    database.analyze(library.table());
    int rows = perWriter * BACKLOG_WRITERS;
    if (database.count(library.table()) != rows || arrivals.count() > 0) {
      throw new IllegalStateException("The library has not held its backlog back");
    }
    long start = System.nanoTime();
    long deadline = after(limitSeconds);
    Future<?> released = threads.submit(library::release); // a peer can take longer than the limit
    int arrived = arrivals.await(rows, deadline);
    double seconds = secondsSince(start);
    Drain drain =
        new Drain(
            seconds,
            arrived / seconds,
            arrivals.millisUntilFirst(start),
            rows - arrived,
            arrivals.reordered(),
            arrivals.duplicates());
    if (arrived < rows) {
      reset();
    }
    released.get();
    return drain;
  }

  /** Lets the writers commit one message at a time, as fast as they can. */
  Load writers(double seconds) throws Exception {
    reset();
    library.release();
    awaitRelay();
    long start = System.nanoTime();
    long end = after(seconds);
    int committed =
        inParallel(
            WRITERS,
            writer -> {
              int count = 0;
              while (end - System.nanoTime() > 0) {
                commitOne(count++ * WRITERS + writer);
              }
              return count;
            });
    double elapsed = secondsSince(start);
    return new Load(committed / elapsed, arrivals.count() / elapsed, committed, arrivals);
  }

  /** Commits about 100 messages a second. The pauses are random, so that no poll fits them. */
  Latency latency(double seconds) throws Exception {
    reset();
    library.release();
    awaitRelay();
    Random random = new Random(1);
    long end = after(seconds);
    int sent = 0;
    while (end - System.nanoTime() > 0) {
      NANOSECONDS.sleep(random.nextLong(5_000_000, 15_000_000));
      commitOne(sent++);
    }
    arrivals.await(sent, after(1));
    return new Latency(arrivals.latencyMillis(50, sent), arrivals.latencyMillis(99, sent));
  }

  private void commitOne(int number) throws SQLException {
    library.commit(List.of(Event.of(arrivals.trial(), number % Arrivals.MAX_KEYS, number, SMALL)));
  }

  /** A relay may need a while until it has its connection, lease or partitions. */
  private void awaitRelay() throws SQLException, InterruptedException {
    commitOne(0);
    if (arrivals.await(1, after(30)) == 0) {
      throw new IllegalStateException("The first message has not arrived within 30 s");
    }
    arrivals = new Arrivals();
  }

  private void reset() throws SQLException {
    database.truncate(library.table()); // otherwise, a peer would first finish its last backlog
    library.hold();
    database.truncate(library.table());
    database.truncate("orders");
    arrivals = new Arrivals();
  }

  private interface Writer {
    /** Returns how many messages this writer has committed. */
    int write(int index) throws SQLException;
  }

  private int inParallel(int writers, Writer writer) throws Exception {
    List<Callable<Integer>> tasks = new ArrayList<>();
    IntStream.range(0, writers).forEach(index -> tasks.add(() -> writer.write(index)));
    int total = 0;
    for (Future<Integer> result : threads.invokeAll(tasks)) {
      total += result.get();
    }
    return total;
  }

  /** Returns random text, so that the database cannot compress it. */
  static String padding(int length) {
    byte[] bytes = new byte[length * 3 / 4];
    new Random(1).nextBytes(bytes);
    return Base64.getEncoder().encodeToString(bytes);
  }

  static long after(double seconds) {
    return System.nanoTime() + (long) (seconds * 1e9);
  }

  static double secondsSince(long startNanos) {
    return (System.nanoTime() - startNanos) / 1e9;
  }
}
