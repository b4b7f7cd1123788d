package io.floatvalve.outages;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/** Executes statements as an application does, so that errors arrive with the same wrappers. */
final class Store implements AutoCloseable {
  static final int CONNECTIONS = 2;

  enum Access {
    JDBC,
    HIKARI,
    TRANSACTIONAL
  }

  interface Repository {
    @Transactional
    void execute(String sql, Runnable whenConnected);
  }

  private final Access access;
  private final HikariDataSource pool = new HikariDataSource(); // connects when it is first used
  private final Repository repository;

  Store(Access access, String url) {
    this.access = access;
    pool.setJdbcUrl(url);
    pool.setMaximumPoolSize(CONNECTIONS);
    pool.setConnectionTimeout(1_000);
    pool.setValidationTimeout(500);
    JdbcTemplate template = new JdbcTemplate(pool);
    repository =
        withTransactions(
            (sql, whenConnected) -> {
              whenConnected.run();
              template.execute(sql);
            });
  }

  private Repository withTransactions(Repository target) {
    TransactionManager transactions = new JdbcTransactionManager(pool);
    ProxyFactory proxy = new ProxyFactory(target);
    proxy.addAdvice(
        new TransactionInterceptor(transactions, new AnnotationTransactionAttributeSource()));
    return (Repository) proxy.getProxy();
  }

  void execute(String sql, Runnable whenConnected) throws SQLException {
    if (access == Access.TRANSACTIONAL) {
      repository.execute(sql, whenConnected);
      return;
    }
    try (var connection = connect();
        var statement = connection.createStatement()) {
      whenConnected.run();
      statement.execute(sql);
    }
  }

  private Connection connect() throws SQLException {
    return access == Access.JDBC
        ? DriverManager.getConnection(pool.getJdbcUrl())
        : pool.getConnection();
  }

  @Override
  public void close() {
    pool.close();
  }
}
