package io.floatvalve.benchmarks.outbox;

import com.gruelbox.transactionoutbox.Dialect;
import com.gruelbox.transactionoutbox.Instantiator;
import com.gruelbox.transactionoutbox.Persistor;
import com.gruelbox.transactionoutbox.Submitter;
import com.gruelbox.transactionoutbox.ThreadLocalContextTransactionManager;
import com.gruelbox.transactionoutbox.TransactionManager;
import com.gruelbox.transactionoutbox.TransactionOutbox;
import java.sql.SQLException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** gruelbox's transaction-outbox, which runs a stored call after the commit, or in a flush. */
final class Gruelbox implements Library {
  /** The call that is stored. */
  public interface Task {
    void send(String key, String text);
  }

  private final ThreadLocalContextTransactionManager transactions;
  private final ThreadPoolExecutor executor;
  private final TransactionOutbox relaying;
  private final TransactionOutbox holding;
  private TransactionOutbox current;

  Gruelbox(Database database, Broker.Sender sender, boolean tuned) {
    transactions = TransactionManager.fromDataSource(database.pool());
    // With one thread, this equals the default executor, whose queue we could not clear.
    int threads = tuned ? 16 : 1;
    executor =
        new ThreadPoolExecutor(
            threads, threads, 0, TimeUnit.SECONDS, new ArrayBlockingQueue<>(16_384));
    Persistor persistor =
        Persistor.forDialect(database.isPostgres() ? Dialect.POSTGRESQL_9 : Dialect.MY_SQL_8);
    Task task = sender::send;
    relaying =
        TransactionOutbox.builder()
            .transactionManager(transactions)
            .persistor(persistor)
            .instantiator(Instantiator.using(type -> task))
            .submitter(Submitter.withExecutor(executor))
            .build();
    // A flush takes only rows that are two minutes old.
    Clock past = Clock.offset(Clock.systemDefaultZone(), Duration.ofMinutes(-3));
    holding =
        TransactionOutbox.builder()
            .transactionManager(transactions)
            .persistor(persistor)
            .clockProvider(() -> past)
            .submitter((entry, processor) -> {})
            .build();
    current = relaying;
  }

  @Override
  public String table() {
    return "TXNO_OUTBOX";
  }

  @Override
  public void commit(List<Event> events) throws SQLException {
    transactions.inTransactionThrows(
        transaction -> {
          Library.insertOrders(transaction.connection(), 1);
          events.forEach(event -> current.schedule(Task.class).send(event.key(), event.text()));
        });
  }

  @Override
  public void hold() {
    current = holding;
    executor.getQueue().clear();
  }

  @Override
  public void release() {
    current = relaying;
    while (relaying.flush()) {
      // Each flush submits one batch.
    }
  }
}
