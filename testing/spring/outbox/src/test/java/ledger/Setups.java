package ledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.test.InMemoryMessaging;
import java.util.List;
import java.util.UUID;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** The parts of Spring Boot that the tests use, by names that suit all its versions. */
final class Setups {
  private static final String JDBC =
      "Floatvalve|FloatvalveOutbox|DataSource|DataSourceTransactionManager|JdbcTemplate|Transaction|Jackson";

  private Setups() {}

  /** Returns an application with H2 in memory, and with these further auto-configurations. */
  static ApplicationContextRunner onJdbc(String... others) {
    String names = JDBC + "|" + String.join("|", others);
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                ImportCandidates.load(AutoConfiguration.class, null).getCandidates().stream()
                    .filter(each -> each.matches(".*\\.(" + names + ")AutoConfiguration"))
                    .map(each -> ClassUtils.resolveClassName(each, null))
                    .toArray(Class<?>[]::new)));
  }

  static ApplicationContextRunner inMemory(String... others) {
    return onJdbc(others).withBean(InMemoryMessaging.class, InMemoryMessaging::create);
  }

  static List<String> texts(InMemoryMessaging messaging, String queue) {
    messaging.awaitIdle();
    return messaging.messages(queue).stream()
        .map(each -> new String(each.payload(), UTF_8))
        .toList();
  }

  /** Returns a pool without auto-commit, on which a row outside a transaction would vanish. */
  static HikariDataSource newDatabase() {
    var pool = new HikariDataSource();
    pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
    pool.setAutoCommit(false);
    return pool;
  }

  static void afterCommit(Runnable task) {
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            task.run();
          }

          @Override
          public int getOrder() {
            return HIGHEST_PRECEDENCE;
          }
        });
  }
}
