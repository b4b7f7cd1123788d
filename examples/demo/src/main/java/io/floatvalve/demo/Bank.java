package io.floatvalve.demo;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import java.sql.Connection;
import java.sql.SQLException;

/** One side of the {@link Payments}: an account in its own H2 database, which has an outbox. */
final class Bank implements AutoCloseable {
  private final HikariDataSource database = new HikariDataSource();
  private final long openingCents;
  private final Outbox outbox;

  Bank(String name, long openingCents, Messaging messaging) throws SQLException {
    this.openingCents = openingCents;
    database.setJdbcUrl("jdbc:h2:mem:" + name);
    try (var connection = database.getConnection();
        var statement = connection.createStatement()) {
      statement.execute("create table account (cents bigint check (cents >= 0))");
      statement.execute("insert into account values (" + openingCents + ")");
    }
    Outbox.createTables(database);
    outbox = Outbox.create(database, messaging);
  }

  /** Changes the account of this connection's bank. Throws if that would overdraw it. */
  static void book(Connection connection, long cents) throws SQLException {
    try (var update = connection.prepareStatement("update account set cents = cents + ?")) {
      update.setLong(1, cents);
      update.executeUpdate();
    }
  }

  Outbox outbox() {
    return outbox;
  }

  /** Returns the sum of all committed bookings. */
  long bookedCents() throws SQLException {
    return select("select cents from account") - openingCents;
  }

  /** Returns whether the broker has confirmed each committed message. */
  boolean hasSentAll() throws SQLException {
    return select("select count(*) from floatvalve_outbox") == 0;
  }

  private long select(String query) throws SQLException {
    try (var connection = database.getConnection();
        var statement = connection.createStatement();
        var result = statement.executeQuery(query)) {
      result.next();
      return result.getLong(1);
    }
  }

  @Override
  public void close() {
    outbox.close();
    database.close();
  }
}
