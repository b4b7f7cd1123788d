package io.floatvalve.jdbc.internal.table;

import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.outbox.StandaloneMessage;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Inserts messages into the outbox, in a transaction of the application. Thread-safe. */
public final class RowWriter {
  /**
   * A larger message goes into a column of its own, which the relay reads row by row. InnoDB would
   * load it even for a query that only asks for its length.
   */
  private static final int MAX_SMALL_BYTES = 8 << 10;

  private static final int ROWS_PER_STATEMENT = 100;
  private static final int BYTES_PER_STATEMENT = 512 << 10;
  private static final int ID_LENGTH = 255;

  @SuppressWarnings("ArrayRecordComponent") // rows are never compared
  private record NewRow(long lane, @Nullable String messageId, byte[] bytes) {}

  private final Database database;

  public RowWriter(Database database) {
    this.database = database;
  }

  /** Returns why a connection that the application has passed cannot store a message, or null. */
  public @Nullable String refusal(Connection connection) throws SQLException {
    if (connection.getAutoCommit()) {
      return "this connection is in auto-commit mode, so it has no transaction. Call"
          + " setAutoCommit(false), or use Outbox.inTransaction";
    }
    return database.layoutForCaller().url().equals(Sql.urlWithoutCredentials(connection))
        ? null
        : "this connection has another URL than the DataSource of the outbox, whose relay would"
            + " not find the message. Create an outbox for each DataSource";
  }

  /**
   * Uses statements with several rows instead of a JDBC batch, whose exceptions quote their
   * parameters. The IDs grow in the order of the rows.
   */
  public void insert(Connection connection, Route route, List<StandaloneMessage> messages)
      throws SQLException {
    List<NewRow> rows = new ArrayList<>();
    long bytes = 0;
    for (StandaloneMessage each : messages) {
      NewRow row =
          new NewRow(
              route.laneOf(each.message().key()),
              forOperators(each.message().messageId()),
              StoredMessage.write(each));
      bytes += row.bytes.length;
      if (rows.size() == ROWS_PER_STATEMENT || bytes > BYTES_PER_STATEMENT) {
        insertRows(connection, route, rows);
        rows.clear();
        bytes = row.bytes.length;
      }
      rows.add(row);
    }
    insertRows(connection, route, rows);
  }

  private static @Nullable String forOperators(@Nullable String messageId) {
    String text = messageId == null ? null : Printable.text(messageId);
    return text == null || text.length() <= ID_LENGTH ? text : Printable.shortText(text);
  }

  private void insertRows(Connection connection, Route route, List<NewRow> rows)
      throws SQLException {
    if (rows.isEmpty()) {
      return;
    }
    Database.Layout layout = database.layoutForCaller();
    String sql =
        "insert into "
            + layout.schema()
            + ".floatvalve_outbox (broker, destination, route, lane, message_id, message,"
            + " large_message, created) values "
            + Sql.repeat("(?, ?, ?, ?, ?, ?, ?, " + layout.dialect().now + ")", rows.size());
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      int index = 0;
      for (NewRow row : rows) {
        boolean small = row.bytes.length <= MAX_SMALL_BYTES;
        statement.setString(++index, route.broker());
        statement.setString(++index, route.destination());
        statement.setLong(++index, route.id());
        statement.setLong(++index, row.lane);
        statement.setString(++index, row.messageId);
        statement.setBytes(++index, small ? row.bytes : null);
        statement.setBytes(++index, small ? null : row.bytes);
      }
      statement.executeUpdate();
    } catch (SQLException e) {
      if (Dialect.isMissingTable(e)) {
        throw database.missingTable(layout.dialect());
      }
      throw e;
    }
  }
}
