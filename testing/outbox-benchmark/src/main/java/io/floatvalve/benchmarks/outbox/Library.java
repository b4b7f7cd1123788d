package io.floatvalve.benchmarks.outbox;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.List;

/** An outbox under test. */
interface Library {
  /** Returns the name of the table in which messages wait. */
  String table();

  /** Inserts an order and stores the events, in one transaction. Thread-safe. */
  void commit(List<Event> events) throws SQLException;

  /** Stops relaying, so that further commits form a backlog. Does nothing the second time. */
  void hold();

  /** Relays the backlog, and all further commits. */
  void release();

  /** Does the application's own work. */
  static void insertOrders(Connection connection, int count) throws SQLException {
    try (PreparedStatement insert =
        connection.prepareStatement("insert into orders (amount) values (?)")) {
      for (int i = 0; i < count; i++) {
        insert.setInt(1, i);
        insert.addBatch();
      }
      insert.executeBatch();
    }
  }
}
