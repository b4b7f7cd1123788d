package io.floatvalve.jdbc.internal.table;

import io.floatvalve.internal.event.Printable;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Statement;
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
  @SuppressWarnings("try") // the resource only restores the mode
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

  /** Must begin a transaction that ends with {@link #commitIfWhole} or {@link #requireWhole}. */
  public static void markBeginning(Connection connection) throws SQLException {
    if (Dialect.of(connection) == Dialect.MYSQL) {
      execute(connection, "savepoint floatvalve");
    }
  }

  /**
   * Throws if the application has caught an error that ended the transaction. PostgreSQL would
   * answer the COMMIT by rolling back. After a deadlock, MySQL would commit only the statements
   * that have followed it.
   */
  public static void requireWhole(Connection connection) throws SQLException {
    Dialect dialect = Dialect.of(connection);
    if (dialect == Dialect.POSTGRESQL) {
      execute(connection, "select 1"); // fails in an aborted transaction
    } else if (dialect == Dialect.MYSQL) {
      try {
        execute(connection, "release savepoint floatvalve");
      } catch (SQLException e) {
        throw new SQLTransactionRollbackException(
            "the transaction has ended early, as after a deadlock or a TRUNCATE", "40000", e);
      }
    }
  }

  /** Like {@link #requireWhole} and a commit, which need only one round trip on PostgreSQL. */
  public static void commitIfWhole(Connection connection) throws SQLException {
    if (Dialect.of(connection) == Dialect.POSTGRESQL) {
      try (PreparedStatement statement = connection.prepareStatement("select 1; commit")) {
        statement.execute();
      }
    } else {
      requireWhole(connection);
    }
    connection.commit();
  }

  private static void execute(Connection connection, String sql) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.execute(sql);
    }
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
