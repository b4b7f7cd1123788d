package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.NeedsRabbit;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.aop.framework.ProxyFactory;

/** {@code explain()} names the method of a slow listener, and not its proxy or advice. */
@NeedsRabbit
final class SlowListenerTest extends SwitchFixture {
  static class Billing {
    private final DataSource pool;

    Billing(DataSource pool) {
      this.pool = pool;
    }

    @RabbitListener(queues = "${q0}")
    public void switched(String body) throws SQLException {
      pool.getConnection().close();
    }

    @FloatvalveListener(value = "${q1}", concurrency = "2", batchSize = "2")
    public void batch(List<String> bodies) throws SQLException {
      pool.getConnection().close();
    }

    @FloatvalveListener(value = "${q2}", concurrency = "3")
    public void transactional(String body) {}
  }

  @Test
  void listenersThatWaitForAConnection_areNamed() throws Exception {
    var pool = closeLater(new HikariDataSource());
    pool.setJdbcUrl("jdbc:h2:mem:");
    pool.setMaximumPoolSize(1);
    pool.setConnectionTimeout(0);
    MethodInterceptor advice =
        call -> {
          if (call.getMethod().getName().equals("transactional")) {
            pool.getConnection().close();
          }
          return call.proceed();
        };
    var proxies = new ProxyFactory(new Billing(pool));
    proxies.addAdvice(advice);
    var service =
        service(true)
            .withBean(Billing.class, () -> (Billing) proxies.getProxy())
            .customize(container -> container.setAdviceChain(advice));
    for (int i = 0; i < 3; i++) {
      String name = client.newQueue("classic");
      client.send(name, Collections.nCopies(30, "order"));
      service.with("q" + i + "=" + name);
    }
    closeLater(pool.getConnection());

    service.start();

    eventually()
        .untilAsserted(
            () ->
                assertThat(service.explain())
                    .contains(
                        "1 of 1 sampled handler waits in HikariPool.getConnection",
                        "3 of 3 sampled handlers wait in HikariPool.getConnection",
                        "in the handler shop.SlowListenerTest$Billing.switched(SlowListenerTest.java:",
                        "in the handler shop.SlowListenerTest$Billing.batch(SlowListenerTest.java:",
                        "in the handler shop.SlowListenerTest$Billing.transactional, before or after")
                    .doesNotContain("CGLIB"));
  }
}
