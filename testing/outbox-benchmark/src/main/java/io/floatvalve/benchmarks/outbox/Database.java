package io.floatvalve.benchmarks.outbox;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;

/** The empty database of one contestant, with the application's table {@code orders}. */
final class Database {
  private final HikariDataSource pool = new HikariDataSource();

  Database(String url, boolean forPeer) throws SQLException {
    pool.setJdbcUrl(url);
    pool.setUsername("root");
    pool.setMaximumPoolSize(36); // 16 writers and 16 relaying threads never wait for each other
    if (forPeer && !isPostgres()) {
      // With MariaDB's default, the writers of namastack-outbox deadlock.
      pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
    }
    execute("create table orders (id serial primary key, amount integer)");
  }

  DataSource pool() {
    return pool;
  }

  boolean isPostgres() {
    return pool.getJdbcUrl().startsWith("jdbc:postgresql:");
  }

  void truncate(String table) throws SQLException {
    execute("truncate table " + table);
  }

  /** Updates the statistics, as the server would have done while a real backlog grew. */
  void analyze(String table) throws SQLException {
    execute((isPostgres() ? "analyze " : "analyze table ") + table);
  }

  int count(String table) throws SQLException {
    try (Connection connection = pool.getConnection();
        Statement statement = connection.createStatement();
        ResultSet result = statement.executeQuery("select count(*) from " + table)) {
      result.next();
      return result.getInt(1);
    }
  }

  private void execute(String sql) throws SQLException {
    try (Connection connection = pool.getConnection();
        Statement statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }
}
