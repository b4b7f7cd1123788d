package io.floatvalve.jdbc.internal.table;

import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The rows of one route, for health and metrics.
 *
 * @param headId the ID of the row that is next, which stays the same while nothing moves
 * @param fresh the rows that have not failed
 */
public record Backlog(Route route, long headId, Duration headAge, long fresh, List<Failed> failed) {
  /** Fresh and failed rows are each counted up to this number, so that reading stays cheap. */
  public static final int MAX_COUNT = 100_000;

  /** The rows whose last attempt has failed for one reason. */
  public record Failed(String reason, long rows, Duration oldest, String exampleId) {}

  public static Backlog empty(Route route) {
    return new Backlog(route, 0, Duration.ZERO, 0, List.of());
  }

  public long failedRows() {
    return failed.stream().mapToLong(Failed::rows).sum();
  }

  public long rows() {
    return fresh + failedRows();
  }

  public Duration oldest() {
    return Stream.concat(Stream.of(headAge), failed.stream().map(Failed::oldest))
        .max(Comparator.naturalOrder())
        .orElseThrow();
  }

  /** Reads the backlog of each route that has rows. */
  public static List<Backlog> readAll(Database database) throws SQLException {
    List<Backlog> all = new ArrayList<>();
    for (long route : new OutboxTable(database).routes()) {
      String now = database.dialect().now;
      String rows =
          " from floatvalve_outbox%s where route = %s"
              .formatted(database.dialect().using("floatvalve_outbox_next"), route);
      List<Failed> failed =
          database.query(
              ("select error, count(*), %s - min(created), min(message_id) from (select error, created,"
                      + " message_id%s and retry_at > 0 limit %s) f group by error order by error")
                  .formatted(now, rows, MAX_COUNT),
              row ->
                  new Failed(
                      Objects.toString(row.getString(1), "unknown"),
                      row.getLong(2),
                      age(row.getLong(3)),
                      Objects.toString(row.getString(4), "")));
      all.addAll(
          database.query(
              ("select broker, destination, id, %s - created, (select count(*) from (select 1 x%s and"
                      + " retry_at <= 0 limit %s) f)%s order by route, retry_at, id limit 1")
                  .formatted(now, rows, MAX_COUNT, rows),
              row ->
                  new Backlog(
                      new Route(route, row.getString(1), row.getString(2)),
                      row.getLong(3),
                      age(row.getLong(4)),
                      row.getLong(5),
                      failed)));
    }
    return all;
  }

  private static Duration age(long micros) {
    return Duration.ofNanos(1_000 * Math.max(0, micros));
  }
}
