package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Row;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the rows for the next round of one route: the first fresh rows, and a few retries.
 *
 * <p>A lane moves one row for each round trip. So if a few lanes fill a read, the other lanes would
 * wait behind them. The reader then reads again from the head without these lanes. That may scan
 * the whole backlog, and so takes at most a quarter of the time. Not thread-safe.
 */
final class RowReader {
  private static final int MAX_RETRIES = 100;
  private static final long RETRY_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long PARKING_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int MAX_FURTHER_READS = 4;

  /** A lane fills a read if it has one of this many rows. */
  private static final int BUSY_SHARE = 50;

  /**
   * {@code full} says that more rows may be ready, and {@code nanos} how long the first read took.
   */
  record Read(List<Row> rows, boolean full, boolean parkingGoesOn, long nanos) {}

  private final OutboxTable table;
  private final long route;
  private final Parking parking;
  private long nextRetriesNanos = System.nanoTime();
  private long nextFurtherReadNanos = System.nanoTime();
  private long readNanos;
  private boolean hasMoreRetries;
  private boolean parkingGoesOn;

  RowReader(OutboxTable table, long route) {
    this.table = table;
    this.route = route;
    this.parking = new Parking(table, route);
  }

  /**
   * Reads rows. Those of one lane are in their order.
   *
   * @param openLanes the lanes that have an unconfirmed message
   * @param polled whether a poll has found rows, which may be failed ones. After a commit alone,
   *     asking for those would delay the new message
   */
  Read next(Set<Long> openLanes, int limit, boolean polled) throws SQLException {
    List<Row> rows = new ArrayList<>();
    if (hasMoreRetries || parkingGoesOn || (polled && System.nanoTime() - nextRetriesNanos >= 0)) {
      rows.addAll(table.retries(route, MAX_RETRIES));
      hasMoreRetries = rows.size() == MAX_RETRIES;
      nextRetriesNanos = System.nanoTime() + RETRY_INTERVAL_NANOS;
      parking.notice(rows);
      parkingGoesOn = parking.run(Math.max(PARKING_NANOS, readNanos));
      rows.removeIf(row -> openLanes.contains(row.lane()));
    }
    long before = System.nanoTime();
    List<Row> fresh = table.fresh(route, openLanes, limit);
    boolean full = fresh.size() == limit;
    long start = System.nanoTime();
    readNanos = start - before;
    if (full && start - nextFurtherReadNanos >= 0) {
      fresh = withLanesBehind(fresh, new HashSet<>(openLanes), limit);
      nextFurtherReadNanos = start + 4 * (System.nanoTime() - start);
    }
    rows.addAll(fresh);
    return new Read(rows, full || hasMoreRetries, parkingGoesOn, readNanos);
  }

  /** All rows of a lane come from one read, because a later one may see earlier rows. */
  private List<Row> withLanesBehind(List<Row> first, Set<Long> without, int limit)
      throws SQLException {
    List<Row> rows = new ArrayList<>();
    List<Row> latest = first;
    for (int reads = 0; reads < MAX_FURTHER_READS && latest.size() == limit; reads++) {
      Map<Long, Integer> busy = new HashMap<>();
      latest.forEach(row -> busy.merge(row.lane(), 1, Integer::sum));
      busy.values().removeIf(count -> count * BUSY_SHARE < limit);
      if (busy.isEmpty()) {
        break;
      }
      latest.stream().filter(row -> busy.containsKey(row.lane())).forEach(rows::add);
      without.addAll(busy.keySet());
      latest = table.fresh(route, without, limit);
    }
    rows.addAll(latest);
    return rows;
  }
}
