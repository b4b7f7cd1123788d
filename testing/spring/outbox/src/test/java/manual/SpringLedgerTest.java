package manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.test.InMemoryRabbitMessaging;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.annotation.DirtiesContext;

/** Runs the code of the manual for Spring. */
@SpringBootTest(
    classes = SpringLedgerTest.Application.class,
    properties = {"spring.flyway.enabled=false", "spring.liquibase.enabled=false"})
@DirtiesContext
final class SpringLedgerTest {
  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  @Import({Queues.class, Checkout.class, Ledger.class})
  static class Application {
    @Bean
    InMemoryRabbitMessaging messaging() {
      return InMemoryRabbitMessaging.create();
    }
  }

  @Autowired private InMemoryRabbitMessaging messaging;
  @Autowired private JdbcTemplate database;
  @Autowired private Checkout checkout;

  @Test
  void eachPayment_isBooked() {
    database.execute(Tables.SCRIPT);

    checkout.pay(new Payment("ada", 500));
    checkout.pay(new Payment("ada", 500));
    messaging.awaitIdle();

    assertThat(database.queryForObject("select count(*) from payments", Integer.class))
        .isEqualTo(2);
    assertThat(database.queryForObject("select balance from accounts", Integer.class))
        .isEqualTo(1_000);
  }
}
