package io.floatvalve.jdbc.internal.table;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.MessagingException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Objects;
import javax.sql.DataSource;

/** Finds and creates the tables. */
public final class Schema {
  private static final int MAX_TRIES = 10;

  private Schema() {}

  /** Runs the script if a table is missing. */
  public static void create(DataSource dataSource) {
    try (Connection connection = Objects.requireNonNull(dataSource, "dataSource").getConnection()) {
      var unused = Sql.withAutoCommit(connection, Schema::createIfMissing);
    } catch (SQLException e) {
      throw new MessagingException("Cannot create the tables of the outbox: " + Sql.describe(e), e);
    }
  }

  static boolean createIfMissing(Connection connection) throws SQLException {
    Dialect dialect = Dialect.of(connection);
    if (exists(connection)) {
      return false;
    }
    for (String statement : statements(dialect)) {
      execute(connection, statement);
    }
    return true;
  }

  /**
   * IF NOT EXISTS fails while another instance creates the same object, and succeeds afterwards.
   * Each script ends with a table, so the indexes exist if all tables do.
   */
  private static void execute(Connection connection, String sql) throws SQLException {
    for (int tries = 1; ; tries++) {
      try (Statement statement = connection.createStatement()) {
        statement.execute(sql);
        return;
      } catch (SQLException e) {
        if (tries == MAX_TRIES) {
          throw e;
        }
      }
    }
  }

  static boolean exists(Connection connection) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.execute(
          "select 1 from floatvalve_outbox, floatvalve_inbox, floatvalve_lease where 1 = 0");
      return true;
    } catch (SQLException e) {
      if (Dialect.isMissingTable(e)) {
        return false;
      }
      throw e;
    }
  }

  static MessagingException missing(Dialect dialect, String advice) {
    return new MessagingException(
        "A table of the outbox is missing. Add the script "
            + dialect.script()
            + " from floatvalve-jdbc to your migrations, or "
            + advice,
        null);
  }

  private static List<String> statements(Dialect dialect) {
    try (InputStream script = Schema.class.getResourceAsStream("/" + dialect.script())) {
      return List.of(
          new String(Objects.requireNonNull(script).readAllBytes(), UTF_8).strip().split(";"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
