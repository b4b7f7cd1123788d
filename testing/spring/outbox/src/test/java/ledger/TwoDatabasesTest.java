package ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.test.InMemoryMessaging;
import java.time.Duration;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** A service with a primary database, and another one for its archive. */
final class TwoDatabasesTest {
  @Configuration(proxyBeanMethods = false)
  static class Databases {
    @Bean
    @Primary
    DataSource main() {
      return Setups.newDatabase();
    }

    @Bean
    DataSource archive() {
      return Setups.newDatabase();
    }

    @Bean
    @Primary
    JdbcTransactionManager mainManager(DataSource main) {
      return new JdbcTransactionManager(main);
    }

    @Bean
    JdbcTransactionManager archiveManager(@Qualifier("archive") DataSource archive) {
      return new JdbcTransactionManager(archive);
    }
  }

  @Configuration(proxyBeanMethods = false)
  static class Outboxes {
    @Bean
    Outbox mainOutbox(DataSource main, Messaging messaging) {
      Outbox.createTables(main);
      return Outbox.create(main, messaging);
    }

    @Bean
    Outbox archiveOutbox(@Qualifier("archive") DataSource archive, Messaging messaging) {
      Outbox.createTables(archive);
      return Outbox.create(archive, messaging);
    }
  }

  static class Archiver {
    @Transactional("archiveManager")
    @FloatvalveListener(value = "payments", inbox = true)
    void archive(String payment) {}
  }

  private final ApplicationContextRunner application =
      Setups.inMemory().withUserConfiguration(Databases.class);

  @Test
  void listenerOnADatabaseWithoutAnOutbox_doesNotStart() {
    application
        .withBean(Archiver.class)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll("Archiver.archive", "Define an Outbox bean"));
  }

  @Test
  void inbox_isInTheDatabaseOfTheListenersManager() {
    application
        .withUserConfiguration(Outboxes.class)
        .withBean(Archiver.class)
        .run(
            context -> {
              send(context);

              assertThat(rowsOfTheInbox(context, "archive")).isOne();
              assertThat(rowsOfTheInbox(context, "main")).isZero();
            });
  }

  private static int rowsOfTheInbox(ApplicationContext context, String database) {
    return new JdbcTemplate(context.getBean(database, DataSource.class))
        .queryForObject("select count(*) from floatvalve_inbox", Integer.class);
  }

  @Test
  void outboxBeansOfTheApplication_joinOnlyTheTransactionsOfTheirDatabase() {
    application
        .withUserConfiguration(Outboxes.class)
        .run(
            context -> {
              var messaging = context.getBean(InMemoryMessaging.class);
              var onMain =
                  context
                      .getBean("mainOutbox", Outbox.class)
                      .open(messaging.publisher("q", Codec.text()));
              var onArchive =
                  context
                      .getBean("archiveOutbox", Outbox.class)
                      .open(messaging.publisher("q", Codec.text()));

              new TransactionTemplate(
                      context.getBean("archiveManager", JdbcTransactionManager.class))
                  .executeWithoutResult(
                      status -> {
                        onArchive.publish("a");
                        assertThatThrownBy(() -> onMain.publish("b"))
                            .hasMessageContaining("no transaction");
                      });

              assertThat(Setups.texts(messaging, "q")).containsExactly("a");
            });
  }

  @Test
  void retention_appliesToTheOutboxBeansOfTheApplication() {
    application
        .withUserConfiguration(Outboxes.class)
        .withPropertyValues("floatvalve.jdbc.inbox-retention=30d")
        .withBean(Archiver.class)
        .run(
            context -> {
              send(context);

              long micros =
                  new JdbcTemplate(context.getBean("archive", DataSource.class))
                      .queryForObject("select expires from floatvalve_inbox", Long.class);
              assertThat(Duration.ofMillis(micros / 1_000 - System.currentTimeMillis()))
                  .isBetween(Duration.ofDays(29), Duration.ofDays(31));
            });
  }

  private static void send(ApplicationContext context) {
    var messaging = context.getBean(InMemoryMessaging.class);
    messaging.publisher("payments", Codec.text()).identifiedBy(id -> id).open().publish("a");
    messaging.awaitIdle();
  }
}
