package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** An acknowledgement costs the broker a step for each unacknowledged message that it overtakes. */
@NeedsRabbit
final class AcksInAPrefetchChangeTest {
  private static final int MESSAGES = 3_000;

  @Test
  void acksOfTheNewConsumer_doNotOvertakeThoseOfTheOldOne(RabbitNode node) throws Exception {
    try (ConsumerFixture fixture = new ConsumerFixture(node);
        FaultProxy proxy = node.openProxy()) {
      String queue = fixture.queue("quorum");
      fixture.publish(queue, 0, MESSAGES);
      AmqpTap tap =
          AmqpTap.on(proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(30)));
      AtomicInteger handled = new AtomicInteger();

      try (Messaging messaging = ConsumerFixture.through(node, proxy).build()) {
        messaging.consumer(queue).concurrency(1).start(delivery -> handled.incrementAndGet());
        eventually().until(() -> handled.get() >= MESSAGES);

        assertThat(tap.methods("basic.cancel")).as("changes of the prefetch").isNotEmpty();
        assertThat(tap.methods("basic.ack").stream().map(ack -> ack.deliveryTag().orElseThrow()))
            .isNotEmpty()
            .isSorted();
      }
    }
  }
}
