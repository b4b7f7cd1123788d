package io.floatvalve.jdbc.internal.table;

import io.floatvalve.internal.event.Printable;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Collection;
import java.util.Collections;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Small helpers for JDBC. */
public final class Sql {
  private static final Pattern CREDENTIALS = Pattern.compile("[?&](user|password)=[^&]*");

  private Sql() {}

  interface Call<R> {
    R on(Connection connection) throws SQLException;
  }

  public interface Statements<R> {
    R run() throws SQLException;
  }

  interface RowMapper<R> {
    R map(ResultSet row) throws SQLException;
  }

  /** Leaves the connection in the mode in which it was. */
  static <R> R withAutoCommit(Connection connection, Call<R> call) throws SQLException {
    if (connection.getAutoCommit()) {
      return call.on(connection);
    }
    connection.setAutoCommit(true);
    try (Restore unused = () -> connection.setAutoCommit(false)) {
      return call.on(connection);
    }
  }

  /** If the connection is broken, its exception is only added to the one that says why. */
  public interface Restore extends AutoCloseable {
    @Override
    void close() throws SQLException;
  }

  /**
   * Commits, or throws. After an error that the application has caught, PostgreSQL would answer a
   * COMMIT alone by rolling back. The query before it fails then, and needs no further round trip.
   */
  public static void commit(Connection connection) throws SQLException {
    if (Dialect.of(connection) == Dialect.POSTGRESQL) {
      try (PreparedStatement statement = connection.prepareStatement("select 1; commit")) {
        statement.execute();
      }
    }
    connection.commit();
  }

  /** MariaDB's driver adds the user, which changes when the credentials are rotated. */
  static String urlWithoutCredentials(Connection connection) throws SQLException {
    return CREDENTIALS.matcher(String.valueOf(connection.getMetaData().getURL())).replaceAll("");
  }

  static String list(Collection<Long> numbers) {
    return numbers.stream().map(Object::toString).collect(Collectors.joining(","));
  }

  static String repeat(String values, int times) {
    return String.join(",", Collections.nCopies(times, values));
  }

  /** A driver may quote its URL, which can contain a password. */
  public static String describe(Throwable error) {
    String firstLine = Printable.describeRaw(error).lines().findFirst().orElse("");
    return Printable.text(firstLine.replaceAll("jdbc:\\S+", "jdbc:..."));
  }
}
