package io.floatvalve.jdbc.internal.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Manages the transactions on the outbox's {@code DataSource}. */
public interface Transactions {
  /** A transaction that can still commit. */
  interface Open {
    Connection connection();

    /** Runs a task after the commit, and perhaps after a rollback. The same task runs once. */
    void afterCommit(Runnable task);
  }

  interface Work<E extends Exception> {
    void run(Connection connection) throws SQLException, E;
  }

  /** Returns the transaction of this thread, or null if it has none. */
  @Nullable Open current();

  /**
   * Returns the transaction of this thread if it runs on this connection, or else null: the
   * application then commits by itself.
   *
   * @throws IllegalStateException if it is certain that nothing on this connection will commit
   */
  @Nullable Open owning(Connection connection, String publisher);

  /** Returns the exception for a publish on a thread without a transaction. */
  RuntimeException missing(String publisher);

  /** Runs work in the current transaction, or else in a new one. Any exception rolls back. */
  <E extends Exception> void run(Work<E> work) throws SQLException, E;

  /**
   * Runs work in a new transaction. Any exception rolls back.
   *
   * @param check runs just before the commit, after all code of the application, and must throw
   *     unless the transaction has survived
   */
  <E extends Exception> void runChecked(Work<E> work, Work<RuntimeException> check)
      throws SQLException, E;

  /** Runs work that calls no code of the application in a new transaction. */
  default void runOwn(Work<RuntimeException> work) throws SQLException {
    runChecked(work, connection -> {});
  }
}
