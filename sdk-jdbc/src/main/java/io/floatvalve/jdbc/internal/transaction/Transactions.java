package io.floatvalve.jdbc.internal.transaction;

import io.floatvalve.jdbc.Outbox;
import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Manages the transactions on the outbox's {@code DataSource}, by itself or through a framework. */
public interface Transactions {
  /** A transaction that can still commit. */
  interface Open {
    Connection connection();

    /** Runs a task after the commit. A task that is passed several times runs once. */
    void afterCommit(Runnable task);
  }

  /** Returns the transaction of this thread, or null if it has none. */
  @Nullable Open current();

  /** Returns the exception for a publish on a thread without a transaction. */
  RuntimeException missing(String publisher);

  /** Runs work in the current transaction, or else in a new one. Any exception rolls back. */
  <E extends Exception> void run(Outbox.Work<E> work) throws SQLException, E;
}
