package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Command;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MetricsCollector;
import com.rabbitmq.client.NoOpMetricsCollector;
import com.rabbitmq.client.TrafficListener;
import io.floatvalve.Codec;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Code of the application that RabbitMQ's client calls in the middle of its commands. */
@NeedsRabbit
final class CollectorTest {
  private final RabbitNode node = RabbitNode.shared();

  private ConsumerFixture connect(Consumer<ConnectionFactory> settings) {
    return new ConsumerFixture(
        node, RabbitMessaging.builder().uri(node.uri()).connectionFactory(settings));
  }

  @Test
  void collectorThatAlwaysThrows_isLogged_andChangesNothing() throws Exception {
    var broken =
        (MetricsCollector)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {MetricsCollector.class},
                (proxy, method, arguments) -> {
                  throw new NoClassDefFoundError("planned failure of the collector");
                });
    try (CapturedLog log = CapturedLog.start();
        ConsumerFixture fixture = connect(factory -> factory.setMetricsCollector(broken))) {
      String queue = fixture.queue("classic");
      List<String> retried = new CopyOnWriteArrayList<>();
      var consumer =
          fixture
              .messaging
              .consumer(queue, Codec.text())
              .retryDelays(Duration.ofMillis(1))
              .start(
                  each -> {
                    if (each.attempt() == 1) {
                      each.retry();
                    } else {
                      retried.add(each.value());
                    }
                  });

      fixture.messaging.publisher(queue, Codec.text()).open().publishAll(List.of("a", "b"));

      eventually().untilAsserted(() -> assertThat(retried).containsExactlyInAnyOrder("a", "b"));
      consumer.close();
      assertThat(fixture.ready(queue) + fixture.ready(queue + ".retry")).isZero();
      assertThat(log.text()).contains("planned failure of the collector");
    }
  }

  /** A later acknowledgement with {@code multiple} would include what was not requeued. */
  @ParameterizedTest
  @ValueSource(strings = {"collector", "traffic listener"})
  void failureAtARequeue_losesNoMessage(String where) throws Exception {
    AtomicInteger requeues = new AtomicInteger();
    Runnable failOnce =
        () -> {
          if (requeues.incrementAndGet() == 2) {
            throw new IllegalStateException("planned failure at a requeue");
          }
        };
    try (ConsumerFixture fixture = connect(factory -> callAtRequeues(factory, where, failOnce))) {
      String queue = fixture.queue("classic");
      fixture.publish(queue, 0, 100);
      Set<Integer> handled = ConcurrentHashMap.newKeySet();
      CountDownLatch end = new CountDownLatch(1);
      var consumer =
          fixture
              .messaging
              .consumer(queue)
              .concurrency(2)
              .prefetch(100)
              .start(
                  each -> {
                    end.await();
                    handled.add(ConsumerFixture.number(each));
                  });
      eventually().until(() -> fixture.ready(queue) == 0);
      try (ConsumerFixture other = new ConsumerFixture(node)) {
        other.addBusyConsumer(queue);
        consumer.pause(Duration.ZERO);
        eventually().until(() -> requeues.get() >= 2);
      }

      end.countDown();
      consumer.resume();

      eventually().untilAsserted(() -> assertThat(handled).hasSize(101));
    }
  }

  private static void callAtRequeues(ConnectionFactory factory, String where, Runnable action) {
    if (where.equals("collector")) {
      factory.setMetricsCollector(
          new NoOpMetricsCollector() {
            @Override
            public void basicReject(Channel channel, long tag, boolean requeue) {
              action.run();
            }
          });
      return;
    }
    factory.setTrafficListener(
        new TrafficListener() {
          @Override
          public void write(Command command) {
            if (command.getMethod() instanceof AMQP.Basic.Nack) {
              action.run();
            }
          }

          @Override
          public void read(Command command) {}
        });
  }

  @Test
  void eachConfirm_isReportedOnce() throws Exception {
    List<Long> confirmed = new CopyOnWriteArrayList<>();
    var counting =
        new NoOpMetricsCollector() {
          @Override
          public void basicPublishAck(Channel channel, long tag, boolean multiple) {
            if (!multiple) { // as in the collectors of RabbitMQ's client
              confirmed.add(tag);
            }
          }
        };
    try (ConsumerFixture fixture = connect(factory -> factory.setMetricsCollector(counting))) {
      var publisher = fixture.messaging.publisher(fixture.queue("quorum"), Codec.text()).open();

      publisher.publishAll(Collections.nCopies(3_000, "order"));

      eventually().until(() -> confirmed.size() >= 3_000);
      assertThat(confirmed.stream().sorted())
          .isEqualTo(LongStream.rangeClosed(1, 3_000).boxed().toList());
    }
  }
}
