package io.floatvalve.outages;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.floatvalve.Outages;
import io.floatvalve.outages.Store.Access;
import io.floatvalve.testkit.DatabaseProduct;
import java.sql.Connection;
import java.sql.DriverManager;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.transaction.TransactionSystemException;

/** Which errors of a healthy database match. */
@Tag("long")
final class DatabaseErrorTest {
  /** Statements, with a pattern for the SQL state that shows that they fail as intended. */
  private static final Map<String, String> ON_POSTGRESQL =
      Map.of(
          "insert into t values (1), (1)", "23505",
          "insert into t values ('x')", "22P02",
          "selec 1", "42601",
          "do $$ begin raise deadlock_detected; end $$", "40P01",
          "set statement_timeout = 50; select pg_sleep(1)", "57014",
          "select pg_sleep(3)", "08006",
          "select repeat('x', 2000000000)", "54000",
          "select * from generate_series(1, 3000000)", "53400",
          "select 'a\0b'", "08P01");

  private static final Map<String, String> ON_MARIADB =
      Map.of(
          "insert into t values (1), (1)",
          "23000",
          "insert into t values ('x')",
          "22007|22001",
          "selec 1",
          "42000",
          "signal sqlstate '40001' set mysql_errno = 1213",
          "40001",
          "signal sqlstate '45000'",
          "45000",
          "set statement max_statement_time = 0.05 for select sleep(1) from seq_1_to_9",
          "70100",
          "select sleep(3)",
          "08000|08S01|08003",
          "select '" + "x".repeat(5_000_000) + "'",
          "08000|08S01|S1000");

  @ParameterizedTest
  @EnumSource
  void errorOfTheContent_isNoOutage(Driver driver) throws Exception {
    boolean postgres = driver.product == DatabaseProduct.POSTGRESQL;
    try (var database = new ShopDatabase(driver.product)) {
      database.administer(
          postgres
              ? "alter user shop set temp_file_limit = '64kB'"
              : "set global max_allowed_packet = 1048576");
      execute(Access.JDBC, driver.url(database), "create table t (id int primary key)");
      for (Access access : Access.values()) {
        (postgres ? ON_POSTGRESQL : ON_MARIADB)
            .forEach((sql, state) -> assertNoOutage(access, driver.url(database), sql, state));
      }
    }
  }

  private static void assertNoOutage(Access access, String url, String sql, String state) {
    Throwable error = catchThrowable(() -> execute(access, url, sql));
    // If the rollback fails too, Spring throws that error, and keeps the first one beside it.
    Throwable first =
        error instanceof TransactionSystemException e ? e.getApplicationException() : error;
    assertThat(Causes.describe(first)).as("%s %.40s", access, sql).containsPattern(state);
    assertThat(Causes.of(error)).noneMatch(Outages.database().or(Outages.network()));
  }

  private static void execute(Access access, String url, String sql) throws Exception {
    try (var store = new Store(access, url)) {
      store.execute(sql, () -> {});
    }
  }

  @Test
  void connectionLimitOfAUser_isAnOutage() throws Exception {
    try (var database = new ShopDatabase(DatabaseProduct.MARIADB)) {
      database.administer("alter user shop@'127.0.0.1' with max_user_connections 1");
      try (var only = DriverManager.getConnection(Driver.MARIADB.url(database))) {
        assertThat(only.isValid(2)).isTrue();
        assertConnectingIsAnOutage(database);
      }
    }
  }

  /** If the administrator's extra connection is used too, the server refuses without a state. */
  @Test
  void refusalBeforeTheHandshake_isAnOutage() throws Exception {
    try (var database = new ShopDatabase(DatabaseProduct.MARIADB)) {
      database.administer("set global max_connections = 10");
      List<Connection> used = new ArrayList<>(); // the server closes them when it stops
      eventually()
          .ignoreExceptions()
          .until(() -> used.add(database.node.connect()) && used.size() > 10);

      assertConnectingIsAnOutage(database);
    }
  }

  private static void assertConnectingIsAnOutage(ShopDatabase database) {
    for (Driver driver : List.of(Driver.MARIADB, Driver.MYSQL)) {
      Throwable error = catchThrowable(() -> DriverManager.getConnection(driver.url(database)));
      assertThat(Causes.of(error)).as(Causes.describe(error)).anyMatch(Outages.database());
    }
  }
}
