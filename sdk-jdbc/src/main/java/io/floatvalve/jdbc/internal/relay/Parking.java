package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Row;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Moves the rows that wait behind a lasting failure out of the way, and brings them back. Each read
 * would otherwise pass all of them, so that a key which is broken for a night would slow the
 * others.
 *
 * <p>A parked row holds back its whole lane, like a failed one. So neither step needs to be atomic:
 * the lane goes on when its last row is back, in the order of the IDs. Not thread-safe.
 */
final class Parking {
  private static final int ROWS = 1_000;

  /** These take over a minute. A queue that is full now and then should cause no parking. */
  private static final int LASTING_ATTEMPTS = 10;

  /** Longer than the longest pause between two attempts. */
  private static final long MEMORY_NANOS = TimeUnit.MINUTES.toNanos(2);

  private final OutboxTable table;
  private final long route;
  private long parksUntilNanos = System.nanoTime();
  private long lastCheckedId;

  Parking(OutboxTable table, long route) {
    this.table = table;
    this.route = route;
  }

  /** Learns from retries whether a failure lasts, which saves a healthy route the statements. */
  void notice(List<Row> retries) {
    if (retries.stream().anyMatch(row -> row.attempts() >= LASTING_ATTEMPTS)) {
      parksUntilNanos = System.nanoTime() + MEMORY_NANOS;
    }
  }

  /** Returns whether the time has ended before the work. */
  boolean run(long nanos) throws SQLException {
    long deadline = System.nanoTime() + nanos;
    while (returnSome() || parkSome()) {
      if (System.nanoTime() - deadline > 0) {
        return true;
      }
    }
    return false;
  }

  /** Looks at the parked rows in turn, because an operator may have deleted a failed one. */
  private boolean returnSome() throws SQLException {
    List<Row> rows = table.parked(route, lastCheckedId, ROWS);
    lastCheckedId = rows.size() < ROWS ? 0 : rows.get(ROWS - 1).id();
    Set<Long> failed = table.failedLanes(rows, 0);
    return move(rows.stream().filter(row -> !failed.contains(row.lane())).toList(), false);
  }

  private boolean parkSome() throws SQLException {
    if (parksUntilNanos - System.nanoTime() <= 0) {
      return false;
    }
    List<Row> head = table.freshOrHeld(route, ROWS);
    if (head.size() < ROWS) {
      return false;
    }
    Set<Long> failed = table.failedLanes(head, LASTING_ATTEMPTS);
    return move(head.stream().filter(row -> failed.contains(row.lane())).toList(), true);
  }

  private boolean move(List<Row> rows, boolean parked) throws SQLException {
    if (!rows.isEmpty()) {
      table.setParked(rows, parked);
    }
    return !rows.isEmpty();
  }
}
