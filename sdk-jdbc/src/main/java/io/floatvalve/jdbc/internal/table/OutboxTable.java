package io.floatvalve.jdbc.internal.table;

import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The statements of the relay. A row is <i>fresh</i> while its {@code retry_at} is 0. It is
 * <i>held</i> while another row of its lane has failed.
 *
 * <p>Each read begins at the head of the table. A cursor would skip rows, because transactions do
 * not commit in the order of their IDs. Thread-safe.
 */
public final class OutboxTable {
  private static final String NEXT = "floatvalve_outbox_next";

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
    return read(route, isFree() + lanes, limit);
  }

  /**
   * Both forms look each row up in the index, whereas a plain NOT EXISTS can become a join of the
   * whole table. And {@code <= 0}, unlike {@code = 0}, leaves no other index that has the order.
   */
  private String isFree() throws SQLException {
    String failed =
        "select 1 from floatvalve_outbox f"
            + database.dialect().using("floatvalve_outbox_held")
            + " where f.lane = o.lane and f.retry_at > 0";
    return database.dialect() == Dialect.POSTGRESQL
        ? "retry_at <= 0 and not exists (" + failed + " offset 0)"
        : "retry_at <= 0 and (" + failed + " limit 1) is null";
  }

  /** Returns failed rows whose pause has ended. */
  public List<Row> retries(long route, int limit) throws SQLException {
    // With a plain 0, PostgreSQL may read and sort all of its index of failed rows.
    return read(route, "retry_at > (select 0) and retry_at <= " + database.dialect().now, limit);
  }

  private List<Row> read(long route, String condition, int limit) throws SQLException {
    String columns =
        "id, lane, created, " + database.dialect().now + " - created, retry_at, message";
    return database.query(
        select(columns, route, condition, limit),
        row ->
            new Row(
                row.getLong(1),
                row.getLong(2),
                row.getLong(3),
                System.nanoTime() - 1_000 * Math.max(0, row.getLong(4)),
                row.getLong(5) > 0,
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

  /** Returns null if the row is gone. */
  public byte @Nullable [] largeMessage(Row row) throws SQLException {
    List<byte[]> found =
        database.query(
            "select large_message from floatvalve_outbox where id = %s and created = %s"
                .formatted(row.id(), row.created()),
            each -> Objects.requireNonNullElse(each.getBytes(1), new byte[0]));
    return found.isEmpty() ? null : found.get(0);
  }

  /** Returns the highest ID, or 0. */
  public long lastId() throws SQLException {
    return database.query("select max(id) from floatvalve_outbox", row -> row.getLong(1)).get(0);
  }

  /** Returns whether a row up to this ID is fresh and not held. */
  public boolean hasFresh(long route, long lastId) throws SQLException {
    return database.query(select("id", route, isFree(), 1), row -> row.getLong(1)).stream()
        .anyMatch(first -> first <= lastId);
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
    String changes =
        " set retry_at = %s + %s, error = '%s', attempts = least(attempts, 1000000) + 1 where "
            .formatted(database.dialect().now, PAUSE, reason);
    var unused =
        database.update(
            database.dialect() == Dialect.MYSQL
                ? "update " + joined(rows) + changes + notNewerThan(rows)
                : "update floatvalve_outbox o" + changes + listed(rows));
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
