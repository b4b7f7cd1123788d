package services;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Stops {@link JobsApplication} with the default {@code close-timeout}. */
@Tag("long")
@NeedsRabbit
final class SigtermTest {
  @ParameterizedTest
  @CsvSource({"late,false", "saving,true"})
  void eachMessage_isSentOrSaved(
      String farewell, boolean outage, RabbitNode broker, @TempDir Path folder) throws Exception {
    String url = "jdbc:h2:" + folder.resolve("jobs") + ";DB_CLOSE_ON_EXIT=FALSE";
    try (var proxy = FaultProxy.to(broker.host(), broker.port());
        var messaging = RabbitMessaging.create(broker.uri())) {
      messaging.declare("jobs");
      long before = messaging.readyMessages("jobs");
      long stopped;
      try (var service = start(proxy.port(), url, farewell)) {
        if (outage) {
          proxy.refuse().cut(FaultProxy.Cut.RESET);
        }
        assertThat(service.get("/start")).startsWith("200 ");
        stopped = System.nanoTime();
      }
      double seconds = (System.nanoTime() - stopped) / 1e9;

      var database = new JdbcTemplate(new DriverManagerDataSource(url));
      Long saved = database.queryForObject("select count(*) from unsent", Long.class);
      System.out.printf(
          "Result: %d sent, %d saved, stopped in %.1f s%n",
          messaging.readyMessages("jobs") - before, saved, seconds);
      assertThat(saved).isEqualTo(outage ? 80 : 0);
      eventually().until(() -> messaging.readyMessages("jobs") - before == 80 - saved);
    }
  }

  private static Service start(int port, String database, String farewell) throws Exception {
    return Service.start(
        List.of(
            "-cp",
            Service.classPathWithout(Service.SPRING_RABBIT_JARS),
            JobsApplication.class.getName(),
            "--farewell=" + farewell,
            "--floatvalve.uri=amqp://127.0.0.1:" + port,
            "--spring.datasource.url=" + database,
            "--spring.task.execution.shutdown.await-termination=true",
            "--spring.task.execution.shutdown.await-termination-period=60s"),
        Path.of("target", "jobs-" + farewell + ".log"));
  }
}
