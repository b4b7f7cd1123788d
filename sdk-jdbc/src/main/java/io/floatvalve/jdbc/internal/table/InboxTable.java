package io.floatvalve.jdbc.internal.table;

import io.floatvalve.internal.base.Bounds;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** Remembers the messages that were handled. Thread-safe. */
public final class InboxTable {
  private static final int ROWS_PER_STATEMENT = 1_000;

  /**
   * One message.
   *
   * @param id 128 bits of the hash of its broker, its source, its subscription and its ID
   * @param content a hash of its payload
   */
  public record Fingerprint(UUID id, long content) {
    public static Fingerprint of(
        String broker, String source, String subscription, String messageId, byte[] payload) {
      ByteBuffer hash = Hashes.of(broker, source, subscription, messageId);
      return new Fingerprint(
          new UUID(hash.getLong(), hash.getLong()), Hashes.of(payload).getLong());
    }
  }

  private final Database database;
  private volatile long retentionMicros;

  public InboxTable(Database database, Duration retention) {
    this.database = database;
    setRetention(retention);
  }

  /** Applies to the rows that are inserted from now on. */
  public void setRetention(Duration retention) {
    retentionMicros = checkedRetention(retention).toNanos() / 1_000;
  }

  public static Duration checkedRetention(Duration retention) {
    return Bounds.within("inboxRetention", retention, Duration.ofMillis(1), Duration.ofDays(3_650));
  }

  /** Must precede a transaction, because the first look at the database needs a connection too. */
  public void awaitDatabase() throws SQLException {
    var unused = database.layoutForCaller();
  }

  /**
   * Waits for open transactions with the same IDs. Returns false if a row exists, and the caller
   * must then roll back.
   *
   * @param attempt a random number that identifies this transaction
   */
  public boolean insert(Connection connection, Collection<Fingerprint> entries, long attempt)
      throws SQLException {
    Database.Layout layout = database.layoutForCaller();
    String values = "(?, ?, ?, " + layout.dialect().now + " + " + retentionMicros + ")";
    // In a common order, two batches rarely deadlock.
    List<Fingerprint> sorted = entries.stream().sorted((a, b) -> a.id.compareTo(b.id)).toList();
    for (int from = 0; from < sorted.size(); from += ROWS_PER_STATEMENT) {
      List<Fingerprint> some =
          sorted.subList(from, Math.min(sorted.size(), from + ROWS_PER_STATEMENT));
      String rows =
          table() + " (id, content, attempt, expires) values " + Sql.repeat(values, some.size());
      try (var statement =
          connection.prepareStatement(layout.dialect().insertUnlessPresent(rows))) {
        int index = 0;
        for (Fingerprint each : some) {
          statement.setBytes(++index, bytes(each.id));
          statement.setLong(++index, each.content);
          statement.setLong(++index, attempt);
        }
        if (statement.executeUpdate() < some.size()) {
          return false;
        }
      } catch (SQLException e) {
        if (Dialect.isDuplicateKey(e)) {
          return false;
        }
        throw e;
      }
    }
    return true;
  }

  /** Returns the content of those entries that have a row. */
  public Map<UUID, Long> contents(Connection connection, Collection<Fingerprint> entries)
      throws SQLException {
    String sql =
        "select id, content from "
            + table()
            + " where id in ("
            + Sql.repeat("?", entries.size())
            + ")";
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      int index = 0;
      for (Fingerprint each : entries) {
        statement.setBytes(++index, bytes(each.id));
      }
      Map<UUID, Long> found = new HashMap<>();
      try (ResultSet rows = statement.executeQuery()) {
        while (rows.next()) {
          ByteBuffer id = ByteBuffer.wrap(rows.getBytes(1));
          found.put(new UUID(id.getLong(), id.getLong()), rows.getLong(2));
        }
      }
      return found;
    }
  }

  /** Returns whether the row that this attempt has inserted is still part of the transaction. */
  public boolean contains(Connection connection, Fingerprint entry, long attempt)
      throws SQLException {
    String sql = "select 1 from " + table() + " where id = ? and attempt = ?";
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setBytes(1, bytes(entry.id));
      statement.setLong(2, attempt);
      try (ResultSet row = statement.executeQuery()) {
        return row.next();
      }
    }
  }

  /** Deletes those rows that this attempt has inserted. */
  public void forget(Connection connection, Collection<Fingerprint> entries, long attempt)
      throws SQLException {
    String ids = Sql.repeat("?", entries.size());
    String sql = "delete from " + table() + " where id in (" + ids + ") and attempt = ?";
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      int index = 0;
      for (Fingerprint each : entries) {
        statement.setBytes(++index, bytes(each.id));
      }
      statement.setLong(++index, attempt);
      statement.executeUpdate();
    }
  }

  /** Deletes some of the rows that have expired. Returns whether more may be left. */
  public boolean deleteSomeExpired() throws SQLException {
    String expired = "floatvalve_inbox where expires < " + database.dialect().now;
    String oldest = expired + " order by expires limit " + ROWS_PER_STATEMENT;
    String sql =
        switch (database.dialect()) {
          case MYSQL -> "delete from " + oldest;
          case H2 -> "delete from " + expired + " fetch first " + ROWS_PER_STATEMENT + " rows only";
          // Skipping lets instances that expire at the same time share the work.
          case POSTGRESQL ->
              "delete from floatvalve_inbox where id = any(array(select id from "
                  + oldest
                  + " for update skip locked))";
        };
    return database.update(sql) == ROWS_PER_STATEMENT;
  }

  public void deleteAll() throws SQLException {
    var unused = database.update("delete from floatvalve_inbox");
  }

  private String table() throws SQLException {
    return database.layoutForCaller().schema() + ".floatvalve_inbox";
  }

  private static byte[] bytes(UUID id) {
    return ByteBuffer.allocate(16)
        .putLong(id.getMostSignificantBits())
        .putLong(id.getLeastSignificantBits())
        .array();
  }
}
