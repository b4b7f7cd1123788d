package io.floatvalve.jdbc.internal.table;

import io.floatvalve.MessagingException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Runs the outbox's own statements. Each commits by itself, so a frozen process holds no lock, and
 * a pooler such as PgBouncer sees no session.
 *
 * <p>These statements contain only numbers, and are not prepared. A plan that was cached for an
 * empty table would be wrong for a backlog. Thread-safe.
 */
public final class Database {
  private static final int QUERY_TIMEOUT_SECONDS = 20;
  private static final int NETWORK_TIMEOUT_MILLIS = 30_000;

  /**
   * What is known once the database has answered.
   *
   * @param schema lets a transaction find the tables even if it has switched to a tenant's schema
   */
  record Layout(Dialect dialect, String url, String schema, boolean readsUncommitted) {
    @Override
    public String toString() {
      return dialect.name(); // the URL can contain a password
    }
  }

  private final DataSource dataSource;
  private final TableCreation creation;
  private final Executor threads;
  private volatile @Nullable Layout layout;

  @SuppressWarnings("ThreadLocalUsage") // each database has its own
  private final ThreadLocal<@Nullable Connection> borrowed = new ThreadLocal<>();

  public Database(DataSource dataSource, TableCreation creation, Executor threads) {
    this.creation = creation;
    this.dataSource = dataSource;
    this.threads = threads;
  }

  /**
   * Looks at the database on another thread, where the {@code DataSource} cannot return the
   * connection of the caller's transaction. Fails with a {@link MessagingException} if the database
   * is unsuitable.
   */
  public CompletableFuture<?> connect() {
    return CompletableFuture.runAsync(
        () -> {
          try {
            var unused = layout();
          } catch (SQLException e) {
            throw new CompletionException(e);
          }
        },
        threads);
  }

  /** Like {@link #layout}, for a thread of the application. */
  Layout layoutForCaller() throws SQLException {
    try {
      if (layout == null) {
        connect().orTimeout(NETWORK_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS).join();
      }
      return Objects.requireNonNull(layout);
    } catch (CompletionException e) {
      if (e.getCause() instanceof MessagingException unsuitable) {
        throw unsuitable;
      }
      throw e.getCause() instanceof SQLException own
          ? own
          : new SQLException("the database does not answer", "08001", e.getCause());
    }
  }

  Layout layout() throws SQLException {
    Layout known = layout;
    if (known == null) {
      try (Connection connection = dataSource.getConnection()) {
        known = Sql.withAutoCommit(connection, this::inspect);
      }
      layout = known;
    }
    return known;
  }

  Dialect dialect() throws SQLException {
    return layout().dialect;
  }

  MessagingException missingTable(Dialect dialect) {
    return Schema.missing(dialect, creation.advice());
  }

  private Layout inspect(Connection connection) throws SQLException {
    Dialect dialect = Dialect.of(connection);
    String url = Sql.urlWithoutCredentials(connection);
    if (creation.appliesTo().test(url)) {
      boolean unused = Schema.createIfMissing(connection);
    } else if (!Schema.exists(connection)) {
      throw missingTable(dialect);
    }
    try (Statement statement = connection.createStatement();
        ResultSet schema = statement.executeQuery(dialect.schemaQuery)) {
      schema.next();
      return new Layout(
          dialect,
          url,
          schema.getString(1),
          connection.getTransactionIsolation() == Connection.TRANSACTION_READ_UNCOMMITTED);
    }
  }

  <R> List<R> query(String sql, Sql.RowMapper<R> mapper) throws SQLException {
    return alone(
        connection -> {
          try (Statement statement = limited(connection);
              ResultSet rows = statement.executeQuery(sql)) {
            List<R> all = new ArrayList<>();
            while (rows.next()) {
              all.add(mapper.map(rows));
            }
            return all;
          }
        });
  }

  int update(String sql) throws SQLException {
    return alone(
        connection -> {
          try (Statement statement = limited(connection)) {
            return statement.executeUpdate(sql);
          }
        });
  }

  /** H2 would keep the timeout for the application's statements on this connection. */
  private Statement limited(Connection connection) throws SQLException {
    Statement statement = connection.createStatement();
    if (dialect() != Dialect.H2) {
      statement.setQueryTimeout(QUERY_TIMEOUT_SECONDS);
    }
    return statement;
  }

  <R> R together(Sql.Statements<R> statements) throws SQLException {
    return alone(
        connection -> {
          borrowed.set(connection);
          try {
            return statements.run();
          } finally {
            borrowed.remove();
          }
        });
  }

  @SuppressWarnings("try") // the resources only restore settings
  private <R> R alone(Sql.Call<R> call) throws SQLException {
    Connection shared = borrowed.get();
    if (shared != null) {
      return call.on(shared);
    }
    boolean readsUncommitted = layout().readsUncommitted;
    try (Connection connection = dataSource.getConnection();
        Sql.Restore unused = limitSilence(connection);
        Sql.Restore unusedToo = readsUncommitted ? readOnlyCommitted(connection) : () -> {}) {
      return Sql.withAutoCommit(connection, call);
    }
  }

  /** Without this, a server that has vanished in a failover would block the relay for hours. */
  private static Sql.Restore limitSilence(Connection connection) throws SQLException {
    int before = connection.getNetworkTimeout();
    connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MILLIS);
    return () -> connection.setNetworkTimeout(Runnable::run, before);
  }

  private static Sql.Restore readOnlyCommitted(Connection connection) throws SQLException {
    connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
    return () -> connection.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
  }
}
