package io.floatvalve.faults.books;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.testkit.ChildProcesses;
import java.io.IOException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * First kills the instance that relays, with no other fault, to measure the takeover. Then an
 * instance, the broker and the database fail at about the same time. At the end, it audits the
 * books.
 */
final class BooksEpisode {
  private static final int INSTANCES = 3;
  private static final Duration LIMIT = Duration.ofSeconds(90);

  /** It is longer than the relay's lease, so that two instances relay when it ends. */
  private static final int FREEZE_MILLIS = 13_000;

  private enum Fault {
    KILL,
    STOP,
    FREEZE
  }

  private final Instances instances;
  private final String url;
  private final Ledger ledger;

  BooksEpisode(Instances instances, String url, Ledger ledger) {
    this.instances = instances;
    this.url = url;
    this.ledger = ledger;
  }

  void run(Draw draw, List<Server> servers) throws Exception {
    for (int i = 0; i < INSTANCES; i++) {
      instances.start();
    }
    await("start", () -> instances.haveStarted() && instances.relay());
    TimeUnit.MILLISECONDS.sleep(1_000 + draw.random().nextInt(1_000));

    instances.kill(instances.relaying());
    instances.start();
    measure("pause after a kill of the relay", () -> instances.relay());

    List<Callable<Boolean>> faults = new ArrayList<>(List.of(drawFault(draw)));
    servers.forEach(each -> faults.add(each.drawFault(draw)));
    runSideBySide(faults);

    TimeUnit.SECONDS.sleep(2); // so that new messages follow the duplicates
    instances.tell(Bank.Command.STOP_PAYING);

    try (Connection connection = DriverManager.getConnection(url)) {
      measure("recovery", () -> ledger.total(Bank.PAID_ALL) == INSTANCES && isSettled(connection));
      instances.stopAll();
      audit(connection, Bank.PAYMENTS, Book.PAID, Book.BOOKED);
      audit(connection, Bank.RECEIPTS, Book.BOOKED, Book.FILED);
    }
  }

  private Callable<Boolean> drawFault(Draw draw) {
    Process any = instances.get(draw.random().nextInt(INSTANCES));
    Process victim = draw.chance("of the relay", 0.7) ? instances.relaying() : any;
    return switch (draw.oneOf("instance", List.of(Fault.values()))) {
      case KILL -> Server.later(draw, () -> instances.kill(victim), 0, instances::start);
      case STOP -> Server.later(draw, () -> instances.stop(List.of(victim)), 0, instances::start);
      case FREEZE ->
          Server.later(
              draw,
              () -> ChildProcesses.suspend(victim.pid()),
              FREEZE_MILLIS,
              () -> ChildProcesses.signal("CONT", victim.pid()));
    };
  }

  private static void runSideBySide(List<Callable<Boolean>> faults) throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      for (Future<Boolean> each : threads.invokeAll(faults)) {
        each.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  /** It does not compare totals, in which a doubled message would hide one that is on its way. */
  private static boolean isSettled(Connection connection) throws SQLException {
    String unhandled = "(select count(*) from %s where id not in (select cause from %s))";
    String sql =
        "select (select count(*) from floatvalve_outbox) + %s + %s"
            .formatted(
                unhandled.formatted(Book.PAID, Book.BOOKED),
                unhandled.formatted(Book.BOOKED, Book.FILED));
    return Book.numbers(connection, sql).get(0) == 0;
  }

  private void audit(Connection connection, String messages, Book from, Book to)
      throws SQLException {
    List<Entry> published = from.entries(connection);
    ledger.count(messages, published.size());
    Audit.of(published, to.entries(connection))
        .forEach(
            (mistake, entries) -> {
              String what =
                  messages + " " + mistake.name().toLowerCase(Locale.ROOT).replace('_', ' ');
              ledger.count(what, entries.size());
              ledger.violation(
                  entries.size() + " " + what + ", first " + entries.stream().limit(5).toList());
            });
  }

  private void measure(String what, Callable<Boolean> condition) throws Exception {
    long start = System.nanoTime();
    await(what, condition);
    ledger.count(
        Ledger.LONGEST + what + " (ms)",
        (int) TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
  }

  private void await(String what, Callable<Boolean> condition) throws Exception {
    long start = System.nanoTime();
    while (!condition.call()) {
      if (System.nanoTime() - start > LIMIT.toNanos()) {
        standstill(what);
        return;
      }
      TimeUnit.MILLISECONDS.sleep(250);
    }
  }

  private void standstill(String what) throws IOException {
    ledger.violation(
        "the " + what + " takes more than " + LIMIT.toSeconds() + " s. The logs have explain()");
    instances.tell(Bank.Command.EXPLAIN);
  }
}
