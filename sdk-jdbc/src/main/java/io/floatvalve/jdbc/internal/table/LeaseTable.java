package io.floatvalve.jdbc.internal.table;

import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;

/**
 * Says which instance relays each route. A lease ends by the database's clock, so that even a short
 * job can tell that its holder has died. Thread-safe.
 */
public final class LeaseTable {
  /** The holder of a lease that was given up. */
  public static final long NOBODY = 0;

  /** {@code left} is negative once the lease has ended. */
  public record Lease(long route, long holder, Duration left) {}

  private final Database database;

  public LeaseTable(Database database) {
    this.database = database;
  }

  public List<Lease> read(Collection<Long> routes) throws SQLException {
    return database.query(
        "select route, holder, expires - %s from floatvalve_lease where route in (%s)"
            .formatted(database.dialect().now, Sql.list(routes)),
        row -> new Lease(row.getLong(1), row.getLong(2), Duration.ofNanos(row.getLong(3) * 1_000)));
  }

  /** Adds a lease that has just ended, unless the route has one. */
  public void add(long route) throws SQLException {
    Dialect dialect = database.dialect();
    try {
      var unused =
          database.update(
              dialect.insertUnlessPresent(
                  "floatvalve_lease (route, holder, expires) values (%s, %s, %s)"
                      .formatted(route, NOBODY, dialect.now)));
    } catch (SQLException e) {
      if (!Dialect.isDuplicateKey(e)) {
        throw e;
      }
    }
  }

  /** Renews these leases, or takes them if they have ended. Returns for how many that worked. */
  public int take(Collection<Long> routes, long holder, Duration term) throws SQLException {
    String now = database.dialect().now;
    return database.update(
        "update floatvalve_lease set holder = %s, expires = %s + %s where route in (%s) and (holder = %s or expires <= %s)"
            .formatted(holder, now, term.toNanos() / 1_000, Sql.list(routes), holder, now));
  }

  public void giveUp(Collection<Long> routes, long holder) throws SQLException {
    var unused =
        database.update(
            "update floatvalve_lease set holder = %s, expires = %s where route in (%s) and holder = %s"
                .formatted(NOBODY, database.dialect().now, Sql.list(routes), holder));
  }

  /** Deletes the leases of routes that nobody has used for this long. */
  public void deleteUnused(Duration time) throws SQLException {
    var unused =
        database.update(
            "delete from floatvalve_lease where expires < %s - %s"
                .formatted(database.dialect().now, time.toNanos() / 1_000));
  }
}
