package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.FloatvalveListeners;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.env.RandomValuePropertySource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** A service with 50 listeners, each with a backlog in which each ID comes twice. */
@NeedsRabbit
final class ManyListenersTest {

  private static final int LISTENERS = 50;
  private static final int IDS = 10;

  private final Set<String> stored = ConcurrentHashMap.newKeySet();
  private final AtomicInteger handled = new AtomicInteger();
  private final AtomicInteger mails = new AtomicInteger();
  private final AtomicInteger failures = new AtomicInteger();
  private final AtomicInteger running = new AtomicInteger();
  private final AtomicInteger mostRunning = new AtomicInteger();
  private final HikariDataSource pool = new HikariDataSource();

  /** Looks the ID up, acts, and stores it. */
  final class Mailer {
    @FloatvalveListener("mails-${random.uuid}")
    void send(String id) throws SQLException, InterruptedException {
      mostRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
      try (Connection unused = pool.getConnection()) {
        boolean known = stored.contains(id);
        Thread.sleep(20); // the work
        if (!known) {
          mails.incrementAndGet();
          stored.add(id);
        }
        handled.incrementAndGet();
      } catch (SQLException e) {
        failures.incrementAndGet();
        throw e;
      } finally {
        running.decrementAndGet();
      }
    }
  }

  @Test
  void oneProperty_keepsEachAtOneCall(RabbitNode broker) {
    pool.setJdbcUrl("jdbc:h2:mem:mails");
    pool.setMaximumPoolSize(10);
    var application =
        new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(Applications.rabbitAutoConfigurations()))
            .withInitializer(
                context -> RandomValuePropertySource.addToEnvironment(context.getEnvironment()))
            .withBean(HikariDataSource.class, () -> pool)
            .withPropertyValues(
                "spring.rabbitmq.port=" + broker.port(),
                "floatvalve.defaults.consumer.auto-startup=false", // until the queues are filled
                "floatvalve.defaults.consumer.concurrency=1");
    for (int i = 0; i < LISTENERS; i++) {
      application = application.withBean("mailer" + i, Mailer.class, Mailer::new);
    }

    application.run(
        context -> {
          var listeners = context.getBean(FloatvalveListeners.class);
          var messaging = context.getBean(RabbitMessaging.class);
          listeners.names().forEach(queue -> fill(messaging, queue));
          messaging.pause(ofMinutes(1));
          listeners.names().forEach(listeners::start);
          messaging.resume();
          eventually().atMost(ofMinutes(2)).until(() -> handled.get() == LISTENERS * IDS * 2);
        });

    assertThat(failures).hasValue(0);
    assertThat(mails).hasValue(LISTENERS * IDS);
    assertThat(mostRunning.get()).isBetween(11, LISTENERS);
  }

  private static void fill(RabbitMessaging messaging, String queue) {
    messaging.declare(RabbitQueue.classic(queue));
    try (var publisher = messaging.publisher(queue, Codec.text()).open()) {
      publisher.publishAll(IntStream.range(0, IDS * 2).mapToObj(i -> queue + i / 2).toList());
    }
  }
}
