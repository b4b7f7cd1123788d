package io.floatvalve.benchmarks.outbox;

import java.sql.Connection;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.springframework.boot.Banner;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** A Spring Boot application, which configures the peer that is on its class path. */
final class SpringService {
  @EnableAutoConfiguration
  static class Application {}

  private final ConfigurableApplicationContext context;
  private final TransactionTemplate transactions;
  private final JdbcTemplate jdbc;

  SpringService(DataSource pool, Consumer<GenericApplicationContext> beans, String... properties) {
    ApplicationContextInitializer<GenericApplicationContext> initializer =
        context -> {
          context.registerBean(DataSource.class, () -> pool);
          beans.accept(context);
        };
    context =
        new SpringApplicationBuilder(Application.class)
            .bannerMode(Banner.Mode.OFF)
            .initializers(initializer)
            .properties(properties)
            .run();
    transactions = context.getBean(TransactionTemplate.class);
    jdbc = new JdbcTemplate(pool);
  }

  ConfigurableApplicationContext context() {
    return context;
  }

  /** Inserts an order and runs the work, in one transaction. */
  void commit(Runnable work) {
    transactions.executeWithoutResult(
        status -> {
          jdbc.execute(
              (Connection connection) -> {
                Library.insertOrders(connection, 1);
                return null;
              });
          work.run();
        });
  }
}
