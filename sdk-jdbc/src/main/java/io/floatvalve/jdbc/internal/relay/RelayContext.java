package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Sql;
import java.sql.SQLException;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * What the workers of one relay share.
 *
 * @param permits keeps many workers from taking the application's whole pool
 * @param workers how many of them are running
 */
record RelayContext(
    OutboxTable table,
    Executor threads,
    RelayEvents events,
    Semaphore permits,
    AtomicInteger workers,
    AtomicBoolean closed) {

  RelayContext(OutboxTable table, Executor threads, RelayEvents events) {
    this(table, threads, events, new Semaphore(2, true), new AtomicInteger(), new AtomicBoolean());
  }

  /** Many workers read fewer rows each, so that together they need little memory. */
  int rowsPerRead() {
    return Math.max(100, Math.min(1_000, 2_000 / Math.max(1, workers.get())));
  }

  <R> R withConnection(Sql.Statements<R> statements) throws SQLException {
    permits.acquireUninterruptibly();
    try {
      return table.together(statements);
    } finally {
      permits.release();
    }
  }

  /** Unlike {@link Thread#sleep} before Java 21, this can take less than a millisecond. */
  static void sleep(long nanos) {
    boolean unused = Thread.interrupted();
    LockSupport.parkNanos(nanos);
  }
}
