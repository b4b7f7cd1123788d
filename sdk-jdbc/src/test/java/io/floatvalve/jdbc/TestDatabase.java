package io.floatvalve.jdbc;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import javax.sql.DataSource;

/** An empty schema for one test, and a {@code DataSource} that shows and disturbs its use. */
final class TestDatabase implements AutoCloseable {
  private static final Map<DatabaseProduct, DatabaseNode> SERVERS = new ConcurrentHashMap<>();

  interface Hook {
    void before(String sql) throws SQLException;
  }

  final String name = "t" + UUID.randomUUID().toString().replace("-", "");
  final HikariDataSource pool;
  final DataSource watched;

  /** The statements on {@link #watched} that are not prepared, which are those of the relay. */
  final List<String> statements = new CopyOnWriteArrayList<>();

  volatile Hook hook = sql -> {};
  volatile boolean down;

  /** {@code product} is null for H2. */
  TestDatabase(DatabaseProduct product, Consumer<HikariConfig> settings) throws SQLException {
    HikariConfig config = new HikariConfig();
    config.setJdbcUrl(create(product));
    config.setUsername("root");
    config.setMinimumIdle(1);
    settings.accept(config);
    pool = new HikariDataSource(config);
    watched = proxy(DataSource.class, this::onDataSource);
  }

  static TestDatabase withTables(DatabaseProduct product) throws SQLException {
    TestDatabase database = new TestDatabase(product, config -> {});
    Outbox.createTables(database.pool);
    return database;
  }

  private String create(DatabaseProduct product) throws SQLException {
    if (product == null) {
      return "jdbc:h2:mem:" + name + ";LOCK_TIMEOUT=30000";
    }
    String program =
        switch (product) {
          case POSTGRESQL -> "/usr/lib/postgresql";
          case MARIADB -> "/usr/sbin/mariadbd";
          case MYSQL -> System.getProperty("user.home") + "/.cache/floatvalve/mysql/ready";
        };
    assumeTrue(
        new File(program).exists(),
        "the database is missing: run testing/bin/install-"
            + product.name().toLowerCase(Locale.ROOT));
    DatabaseNode server = SERVERS.computeIfAbsent(product, TestDatabase::start);
    try (Connection admin = server.connect()) {
      execute(admin, "create schema " + name);
    }
    return product == DatabaseProduct.POSTGRESQL
        ? server.url("postgres?currentSchema=" + name)
        : server.url(name);
  }

  private static DatabaseNode start(DatabaseProduct product) {
    try {
      DatabaseNode server = DatabaseNode.start(product);
      Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(server)));
      return server;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void stop(DatabaseNode server) {
    try {
      server.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Object onDataSource(Object self, Method method, Object[] arguments) throws Throwable {
    throwIfDown();
    Object result = call(pool, method, arguments);
    return result instanceof Connection connection ? watch(connection) : result;
  }

  private Connection watch(Connection target) {
    return proxy(
        Connection.class,
        (self, method, arguments) -> {
          Object result = call(target, method, arguments);
          return method.getName().equals("createStatement") ? watch((Statement) result) : result;
        });
  }

  private Statement watch(Statement target) {
    return proxy(
        Statement.class,
        (self, method, arguments) -> {
          if (method.getName().startsWith("execute")) {
            hook.before((String) arguments[0]);
            statements.add((String) arguments[0]);
          }
          return call(target, method, arguments);
        });
  }

  private void throwIfDown() throws SQLException {
    if (down) {
      throw new SQLException("cannot reach jdbc:test://host?password=secret", "08001");
    }
  }

  static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(
        Proxy.newProxyInstance(
            TestDatabase.class.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private static Object call(Object target, Method method, Object[] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  /** Returns a connection with an open transaction. */
  Connection begin() throws SQLException {
    Connection connection = pool.getConnection();
    connection.setAutoCommit(false);
    return connection;
  }

  void execute(String sql) throws SQLException {
    try (Connection connection = begin()) {
      execute(connection, sql);
      connection.commit();
    }
  }

  static void execute(Connection connection, String sql) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  /** Returns the first column of each row, as text. */
  List<String> column(String sql) throws SQLException {
    try (Connection connection = pool.getConnection();
        Statement statement = connection.createStatement();
        ResultSet rows = statement.executeQuery(sql)) {
      List<String> all = new ArrayList<>();
      while (rows.next()) {
        all.add(rows.getString(1));
      }
      return all;
    }
  }

  int count(String tableAndCondition) throws SQLException {
    return Integer.parseInt(column("select count(*) from " + tableAndCondition).get(0));
  }

  long statementsLike(String part) {
    return statements.stream().filter(sql -> sql.contains(part)).count();
  }

  @Override
  public void close() {
    pool.close();
  }
}
