package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.rabbitmq.internal.delivery.ConsumerKind;
import io.floatvalve.rabbitmq.internal.subscription.RabbitConsumerSettings;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** The delay of acknowledgements is an hour here, so that the test can count instead of timing. */
@NeedsRabbit
final class LoneAcknowledgementTest {
  private static final RabbitConsumerSettings LONG_DELAY =
      new RabbitConsumerSettings(
          null, 0, false, false, false, null, Duration.ofHours(1), false, null, ConsumerKind.OWN);

  @Test
  void loneMessage_isAcknowledgedAtOnce_andThoseRightAfterItTogether(RabbitNode node)
      throws Exception {
    try (FaultProxy proxy = node.openProxy();
        ConsumerFixture fixture = new ConsumerFixture(node)) {
      AmqpTap tap = AmqpTap.on(proxy);
      String uri = node.uri().replace(":" + node.port(), ":" + proxy.port());
      try (SubscriptionFixture subscriptions = new SubscriptionFixture(uri)) {
        String queue = fixture.queue("classic");
        ReceiveLink link = subscriptions.open(queue, 16, 1L << 30, LONG_DELAY);
        link.setPrefetch(100, 0);

        publishAndAcknowledge(fixture, queue, link);
        eventually().until(() -> tap.methods("basic.ack").size() == 1);

        for (int i = 0; i < 3; i++) {
          publishAndAcknowledge(fixture, queue, link);
        }
        assertThat(link.flush(TIMEOUT)).isZero();
        link.close(TIMEOUT);
        assertThat(tap.methods("basic.ack")).hasSize(2);
        assertThat(fixture.ready(queue)).isZero();
      }
    }
  }

  private static void publishAndAcknowledge(ConsumerFixture fixture, String queue, ReceiveLink link)
      throws Exception {
    fixture.publish(queue, 0, 1);
    link.ack(eventually().until(link::poll, Objects::nonNull));
  }
}
