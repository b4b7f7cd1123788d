package io.floatvalve.jdbc.internal.table;

import io.floatvalve.internal.event.Printable;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Collection;
import java.util.Collections;
import java.util.stream.Collectors;

/** Small helpers for JDBC. */
public final class Sql {
  private Sql() {}

  interface Call<R> {
    R on(Connection connection) throws SQLException;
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
