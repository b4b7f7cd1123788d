package io.floatvalve.faults.books;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A table with numbered entries for each account. An entry is added under the lock of its account,
 * so the numbers have the order of the commits.
 */
enum Book {
  /** What the writers have committed. Each entry is published as a payment. */
  PAID,
  /** The payments that the inbox has handled. Each entry is published as a receipt. */
  BOOKED,
  /** The receipts that the inbox has handled. */
  FILED;

  static final int ACCOUNTS = 24;

  void create(Connection connection) throws SQLException {
    update(connection, "create table %s_account (id int primary key, entries int)".formatted(this));
    update(
        connection,
        "create table %s (account int, number int, id bigint primary key, cause bigint, early boolean)"
            .formatted(this));
    for (int account = 0; account < ACCOUNTS; account++) {
      update(connection, "insert into %s_account values (%s, 0)".formatted(this, account));
    }
  }

  /** Returns false if another transaction has the lock, perhaps in a frozen process. */
  boolean tryLock(Connection connection, int account) throws SQLException {
    String sql = "select id from %s_account where id = %s for update skip locked";
    return !numbers(connection, sql.formatted(this, account)).isEmpty();
  }

  /** Locks the account, and adds its next entry. Returns the ID of that. */
  long add(Connection connection, int account, long cause, boolean early) throws SQLException {
    long id = ThreadLocalRandom.current().nextLong();
    update(
        connection,
        "update %s_account set entries = entries + 1 where id = %s".formatted(this, account));
    String insert =
        "insert into %1$s select id, entries, %2$s, %3$s, %4$s from %1$s_account where id = %5$s";
    update(connection, insert.formatted(this, id, cause, early, account));
    return id;
  }

  boolean contains(Connection connection, long id) throws SQLException {
    return !numbers(connection, "select 1 from " + this + " where id = " + id).isEmpty();
  }

  /** Returns all entries, those of each account in their order. */
  List<Entry> entries(Connection connection) throws SQLException {
    String sql =
        "select account, number, id, cause, early from " + this + " order by account, number";
    try (Statement statement = connection.createStatement();
        ResultSet row = statement.executeQuery(sql)) {
      List<Entry> all = new ArrayList<>();
      while (row.next()) {
        all.add(
            new Entry(
                row.getInt(1), row.getInt(2), row.getLong(3), row.getLong(4), row.getBoolean(5)));
      }
      return all;
    }
  }

  static List<Integer> numbers(Connection connection, String sql) throws SQLException {
    try (Statement statement = connection.createStatement();
        ResultSet row = statement.executeQuery(sql)) {
      List<Integer> all = new ArrayList<>();
      while (row.next()) {
        all.add(row.getInt(1));
      }
      return all;
    }
  }

  private static void update(Connection connection, String sql) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.executeUpdate(sql);
    }
  }
}
