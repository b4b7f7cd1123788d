package examples.invoicing;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.time.ZoneOffset;

/** The table of invoices. */
final class Invoices implements AutoCloseable {
  private static final String CREATE =
      """
      CREATE TABLE IF NOT EXISTS invoices (
        order_id bigint PRIMARY KEY,
        cents bigint NOT NULL CHECK (cents > 0),
        ordered_at timestamptz NOT NULL,
        stored_at timestamptz NOT NULL DEFAULT clock_timestamp())
      """;

  /** An order can be delivered twice, and must still get only one invoice. */
  private static final String INSERT =
      "INSERT INTO invoices VALUES (?, ?, ?) ON CONFLICT DO NOTHING";

  private final HikariDataSource pool = new HikariDataSource();

  Invoices(String url, int connections) throws SQLException {
    pool.setJdbcUrl(url);
    pool.setMaximumPoolSize(connections);
    pool.setConnectionTimeout(1_000); // the consumer waits out an outage, so a handler need not
    pool.addDataSourceProperty("socketTimeout", "20"); // seconds
    try (var connection = pool.getConnection();
        var statement = connection.createStatement()) {
      statement.execute(CREATE);
    }
  }

  void store(Order order) throws SQLException {
    try (var connection = pool.getConnection();
        var insert = connection.prepareStatement(INSERT)) {
      insert.setLong(1, order.id());
      insert.setLong(2, order.cents());
      insert.setObject(3, order.orderedAt().atOffset(ZoneOffset.UTC));
      insert.executeUpdate();
    }
  }

  @Override
  public void close() {
    pool.close();
  }
}
