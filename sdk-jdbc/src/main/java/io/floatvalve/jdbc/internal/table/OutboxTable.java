package io.floatvalve.jdbc.internal.table;

import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The statements of the relay. A row is <i>fresh</i> while its {@code retry_at} is 0, has
 * <i>failed</i> if that is above 0, and is <i>parked</i> at -1. A fresh row is <i>held</i> while
 * another row of its lane has failed or is parked.
 *
 * <p>Each read begins at the head of the table. A cursor would skip rows, because transactions do
 * not commit in the order of their IDs. Thread-safe.
 */
public final class OutboxTable {
  private static final String NEXT = "floatvalve_outbox_next";

  // These are ranges, because with "=" the primary key would have the right order too.
  static final String FRESH = "retry_at between 0 and 0";
  static final String PARKED = "retry_at between -1 and -1";

  /** 250 ms times the square of the attempts, up to a minute. The ID keeps rows apart. */
  private static final String PAUSE =
      "250000 * least(240, (least(attempts, 15) + 1) * (least(attempts, 15) + 1))"
          + " + mod(o.id, 16) * 10000";

  private final Database database;

  public OutboxTable(Database database) {
    this.database = database;
  }

  /** Returns the routes that have rows, for all brokers. */
  public List<Long> routes() throws SQLException {
    return database.query(database.dialect().routesQuery, row -> row.getLong(1));
  }

  /** Returns the first fresh rows that are not held. Leaving out whole lanes keeps the order. */
  public List<Row> fresh(long route, Collection<Long> withoutLanes, int limit) throws SQLException {
    String lanes =
        withoutLanes.isEmpty() ? "" : " and lane not in (" + Sql.list(withoutLanes) + ")";
    return read("message", route, isFree() + lanes, limit);
  }

  /** Both forms look each row up in the index. A plain NOT EXISTS can join the whole table. */
  private String isFree() throws SQLException {
    String holder = "select 1 from " + byHeldLane() + " where f.held_lane = o.lane";
    return database.dialect() == Dialect.POSTGRESQL
        ? FRESH + " and not exists (" + holder + " offset 0)"
        : FRESH + " and (" + holder + " limit 1) is null";
  }

  private String byHeldLane() throws SQLException {
    return "floatvalve_outbox f" + database.dialect().using("floatvalve_outbox_held");
  }

  /** Returns failed rows whose pause has ended. */
  public List<Row> retries(long route, int limit) throws SQLException {
    return read("message", route, "retry_at between 1 and " + database.dialect().now, limit);
  }

  /** Returns the first fresh rows, without their messages. */
  public List<Row> freshOrHeld(long route, int limit) throws SQLException {
    return read("null", route, FRESH, limit);
  }

  /** Returns parked rows, without their messages. */
  public List<Row> parked(long route, long afterId, int limit) throws SQLException {
    return read("null", route, PARKED + " and id > " + afterId, limit);
  }

  /** Returns those lanes of these rows that have a row with at least so many failed attempts. */
  public Set<Long> failedLanes(List<Row> rows, int attempts) throws SQLException {
    if (rows.isEmpty()) {
      return Set.of();
    }
    String lanes = Sql.list(rows.stream().map(Row::lane).distinct().toList());
    return Set.copyOf(
        database.query(
            "select held_lane from %s where held_lane in (%s) and retry_at > 0 and attempts >= %s"
                .formatted(byHeldLane(), lanes, attempts),
            row -> row.getLong(1)));
  }

  private List<Row> read(String message, long route, String condition, int limit)
      throws SQLException {
    String age = database.dialect().now + " - created";
    return database.query(
        select("id, lane, created, " + age + ", attempts, " + message, route, condition, limit),
        row ->
            new Row(
                row.getLong(1),
                row.getLong(2),
                row.getLong(3),
                System.nanoTime() - 1_000 * Math.max(0, row.getLong(4)),
                row.getInt(5),
                row.getBytes(6)));
  }

  /**
   * Selects the first rows in the order of the index. PostgreSQL would sort the whole backlog if it
   * expects fewer rows than the limit, as it does until it has analysed a table that was empty. It
   * prefers the index if it cannot see the limit. The outer limit keeps its estimate of the cost so
   * low that it does not compile the query.
   */
  private String select(String columns, long route, String condition, int limit)
      throws SQLException {
    String rows =
        "floatvalve_outbox o%s where route = %s and %s"
            .formatted(database.dialect().using(NEXT), route, condition);
    String sorted =
        switch (database.dialect()) {
          case POSTGRESQL ->
              "(select * from %s order by retry_at, id limit (select %s)) o order by retry_at, id"
                  .formatted(rows, limit);
          case MYSQL -> rows + " order by retry_at, id";
          case H2 -> rows + " order by route, retry_at, id";
        };
    return "select " + columns + " from " + sorted + " limit " + limit;
  }

  /** Returns nothing if the row is gone. */
  public Optional<byte[]> largeMessage(Row row) throws SQLException {
    List<byte[]> found =
        database.query(
            "select large_message from floatvalve_outbox where id = %s and created = %s"
                .formatted(row.id(), row.created()),
            each -> Objects.requireNonNullElse(each.getBytes(1), new byte[0]));
    return found.stream().findFirst();
  }

  /** Returns whether the first fresh row that is not held has at least this age. */
  public boolean hasFresh(long route, long minAgeNanos) throws SQLException {
    String age = database.dialect().now + " - created";
    return database.query(select(age, route, isFree(), 1), row -> row.getLong(1)).stream()
        .anyMatch(micros -> Math.max(0, micros) >= minAgeNanos / 1_000);
  }

  /** Runs several statements of this thread on one connection, so that they wait only once. */
  public <R> R together(Sql.Statements<R> statements) throws SQLException {
    return database.together(statements);
  }

  public void delete(List<Row> rows) throws SQLException {
    var unused =
        database.update(
            database.dialect() == Dialect.MYSQL
                ? "delete o from " + joined(rows) + " where " + notNewerThan(rows)
                : "delete from floatvalve_outbox o where " + listed(rows));
  }

  /** Holds back the lanes of these rows until their next attempt. {@code reason} is a constant. */
  public void markFailed(List<Row> rows, String reason) throws SQLException {
    update(
        rows,
        "retry_at = %s + %s, error = '%s', attempts = least(attempts, 1000000) + 1"
            .formatted(database.dialect().now, PAUSE, reason),
        "1 = 1");
  }

  public void setParked(List<Row> rows, boolean parked) throws SQLException {
    // The sum keeps the planner from using the index of the whole route.
    update(rows, "retry_at = " + (parked ? -1 : 0), "retry_at + 1 = " + (parked ? 1 : 0));
  }

  private void update(List<Row> rows, String changes, String condition) throws SQLException {
    String rest = " set " + changes + " where " + condition + " and ";
    var unused =
        database.update(
            database.dialect() == Dialect.MYSQL
                ? "update " + joined(rows) + rest + notNewerThan(rows)
                : "update floatvalve_outbox o" + rest + listed(rows));
  }

  private static String listed(List<Row> rows) {
    return "id in ("
        + Sql.list(rows.stream().map(Row::id).toList())
        + ") and "
        + notNewerThan(rows);
  }

  /** With IN, InnoDB scans a small table, and waits for the rows of open transactions. */
  private static String joined(List<Row> rows) {
    return rows.stream()
        .map(row -> "select " + row.id() + " id")
        .collect(
            Collectors.joining(
                " union all ",
                "(",
                ") i straight_join floatvalve_outbox o force index (primary) on o.id = i.id"));
  }

  /** After a failover to a replica that lags, newer rows can have the same IDs. */
  private static String notNewerThan(List<Row> rows) {
    return "o.created <= " + rows.stream().mapToLong(Row::created).max().orElse(0);
  }

  /** Ends the pauses of all failed rows. */
  public void retryNow(long route) throws SQLException {
    var unused =
        database.update(
            "update floatvalve_outbox set retry_at = 1 where retry_at > 0 and route = " + route);
  }

  public void deleteAll(long route) throws SQLException {
    var unused = database.update("delete from floatvalve_outbox where route = " + route);
  }
}
