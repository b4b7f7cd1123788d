package io.floatvalve.jdbc.internal.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Manages the transactions on the outbox's {@code DataSource}. */
public interface Transactions {
  /** A transaction that can still commit. */
  interface Open {
    Connection connection();

    /** Runs a task after the commit. A task that is passed several times runs once. */
    void afterCommit(Runnable task);
  }

  interface Work<E extends Exception> {
    void run(Connection connection) throws SQLException, E;
  }

  /** Returns the transaction of this thread, or null if it has none. */
  @Nullable Open current();

  /** Returns the exception for a publish on a thread without a transaction. */
  RuntimeException missing(String publisher);

  /** Runs work in the current transaction, or else in a new one. Any exception rolls back. */
  <E extends Exception> void run(Work<E> work) throws SQLException, E;

  /** Runs work that checks by itself whether its new transaction has survived. */
  <E extends Exception> void runSelfChecking(Work<E> work) throws SQLException, E;
}
