package io.floatvalve.outages;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import java.io.File;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** A private server with the database and the user {@code shop}, on which tests cause outages. */
final class ShopDatabase implements AutoCloseable {
  enum Fault {
    STOPPED,
    READ_ONLY,
    OUT_OF_CONNECTIONS,
    FROZEN
  }

  interface Repair {
    void run() throws Exception;
  }

  final DatabaseNode node;
  private final boolean postgres;

  ShopDatabase(DatabaseProduct product) throws IOException, SQLException {
    postgres = product == DatabaseProduct.POSTGRESQL;
    assumeTrue(
        new File(postgres ? "/usr/lib/postgresql" : "/usr/sbin/mariadbd").exists(),
        "the database is missing: run testing/bin/install-"
            + (postgres ? "postgresql" : "mariadb"));
    node = DatabaseNode.start(product);
    if (postgres) {
      administer("create user shop", "create database shop owner shop");
    } else {
      administer(
          "create database shop",
          "create user shop@'127.0.0.1'",
          "grant all on shop.* to shop@'127.0.0.1'");
    }
  }

  void administer(String... statements) throws SQLException {
    try (var connection = node.connect();
        var statement = connection.createStatement()) {
      for (String sql : statements) {
        statement.execute(sql);
      }
    }
  }

  Repair cause(Fault fault) throws IOException, SQLException {
    return switch (fault) {
      case STOPPED -> {
        node.stop();
        yield node::restart;
      }
      case READ_ONLY -> {
        setReadOnly(true);
        yield () -> setReadOnly(false);
      }
      case OUT_OF_CONNECTIONS -> useAllConnections();
      case FROZEN -> {
        node.pause();
        yield node::resume;
      }
    };
  }

  private void setReadOnly(boolean on) throws SQLException {
    if (postgres) {
      administer(
          "alter system set default_transaction_read_only = " + on,
          "select pg_reload_conf()",
          "select pg_sleep(0.2)"); // the sessions are signalled, and do not confirm the change
    } else {
      administer("set global read_only = " + on);
    }
  }

  /** Also ends the sessions of the shop, because a full pool would not notice anything. */
  private Repair useAllConnections() throws SQLException {
    List<Connection> used = new ArrayList<>();
    while (used.size() < 50) {
      used.add(node.connect());
    }
    var admin = new JdbcTemplate(new SingleConnectionDataSource(used.get(0), true));
    if (postgres) {
      admin.execute(
          "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'shop'");
    } else {
      admin.execute("set global max_connections = 50");
      admin.execute("kill user shop");
    }
    return () -> {
      if (!postgres) {
        admin.execute("set global max_connections = default");
      }
      for (Connection connection : used) {
        connection.close();
      }
    };
  }

  @Override
  public void close() throws IOException {
    node.close();
  }
}
