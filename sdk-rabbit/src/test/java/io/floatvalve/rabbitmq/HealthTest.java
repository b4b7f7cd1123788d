package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.Metric;
import io.floatvalve.PublishOutcome;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** Checks the results of {@code health}, {@code metrics} and {@code explain} with a real broker. */
final class HealthTest {
  @Test
  @NeedsRabbit
  void returnedMessagesAndBusyHandlers_areReported(RabbitNode node) throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      messaging.declare("orders");
      var orders = messaging.publisher("orders", Codec.text()).open();
      var nowhere = messaging.publisher("nowhere", Codec.text()).open();
      messaging.consumer("orders", Codec.text()).start(delivery -> end.await());
      orders.publish("a");

      PublishOutcome outcome = nowhere.publishAsync("b").join();

      assertThat(outcome.kind()).isEqualTo(PublishOutcome.Kind.RETURNED);
      eventually()
          .until(() -> value(messaging.metrics(), "floatvalve.consumer.handlers.busy") == 1);
      eventually().until(() -> messaging.health().status() == Health.Status.DEGRADED);
      assertThat(messaging.health().findings())
          .extracting(Health.Finding::code)
          .containsExactly("messages-not-confirmed");
      assertThat(messaging.explain())
          .contains("Publisher 'nowhere'", "1 message not confirmed", "Consumer 'orders'");
      end.countDown();
    }
  }

  private static double value(List<Metric> metrics, String name) {
    return metrics.stream()
        .filter(metric -> metric.name().equals(name))
        .mapToDouble(Metric::value)
        .sum();
  }
}
