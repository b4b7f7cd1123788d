package io.floatvalve.jdbc.internal.transaction;

import io.floatvalve.jdbc.internal.table.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.util.HashSet;
import java.util.Set;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Runs transactions for a program without a transaction manager. Thread-safe. */
public final class JdbcTransactions implements Transactions {
  private static final class Transaction implements Open {
    final Connection guarded;
    final Set<Runnable> afterCommit = new HashSet<>();
    @Nullable Throwable innerFailure;

    Transaction(Connection connection) {
      guarded = GuardedConnection.of(connection);
    }

    @Override
    public Connection connection() {
      return guarded;
    }

    @Override
    public void afterCommit(Runnable task) {
      afterCommit.add(task);
    }
  }

  private final DataSource dataSource;

  @SuppressWarnings("ThreadLocalUsage") // each DataSource has its own transaction on a thread
  private final ThreadLocal<@Nullable Transaction> current = new ThreadLocal<>();

  public JdbcTransactions(DataSource dataSource) {
    this.dataSource = dataSource;
  }

  @Override
  public @Nullable Open current() {
    return current.get();
  }

  @Override
  public @Nullable Open owning(Connection connection, String publisher) {
    Transaction open = current.get();
    return open != null && open.guarded.equals(connection) ? open : null;
  }

  @Override
  public RuntimeException missing(String publisher) {
    return new IllegalStateException(
        publisher
            + ": this thread has no transaction of the outbox. Pass the connection of your"
            + " transaction, or publish within Outbox.inTransaction");
  }

  @Override
  public <E extends Exception> void run(Work<E> work) throws SQLException, E {
    Transaction outer = current.get();
    if (outer == null) {
      runNew(work, /* check= */ true).afterCommit.forEach(Runnable::run);
      return;
    }
    try {
      work.run(outer.guarded);
    } catch (Throwable e) { // the code of the application can throw anything
      outer.innerFailure = e;
      throw e;
    }
  }

  @Override
  public <E extends Exception> void runChecked(Work<E> work, Work<RuntimeException> check)
      throws SQLException, E {
    Work<E> both =
        connection -> {
          work.run(connection);
          check.run(connection);
        };
    runNew(both, /* check= */ false).afterCommit.forEach(Runnable::run);
  }

  @SuppressWarnings("try") // the resource only rolls back
  private <E extends Exception> Transaction runNew(Work<E> work, boolean check)
      throws SQLException, E {
    try (Connection connection = dataSource.getConnection()) {
      boolean autoCommit = connection.getAutoCommit();
      connection.setAutoCommit(false);
      Transaction transaction = new Transaction(connection);
      current.set(transaction);
      try {
        if (check) {
          Sql.markBeginning(connection);
        }
        work.run(transaction.guarded);
        if (transaction.innerFailure != null) {
          throw new SQLTransactionRollbackException(
              "the transaction is rolled back, because a nested inTransaction has failed",
              transaction.innerFailure);
        }
        if (check) {
          Sql.commitIfWhole(connection);
        } else {
          connection.commit();
        }
      } catch (Throwable e) { // the code of the application can throw anything
        try (Sql.Restore unused = () -> rollBack(connection, autoCommit)) {
          throw e;
        }
      } finally {
        current.remove();
      }
      connection.setAutoCommit(autoCommit);
      return transaction;
    }
  }

  /** Switching auto-commit on commits, so it must not follow a rollback that has failed. */
  private static void rollBack(Connection connection, boolean autoCommit) throws SQLException {
    connection.rollback();
    connection.setAutoCommit(autoCommit);
  }
}
