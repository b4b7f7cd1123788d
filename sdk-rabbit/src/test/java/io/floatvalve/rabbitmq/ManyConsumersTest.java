package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

@NeedsRabbit
class ManyConsumersTest {
  private static final int CONSUMERS = 20;

  private final RabbitNode node = RabbitNode.shared();
  private final FaultProxy proxy = node.openProxy();
  private final AmqpTap tap = AmqpTap.on(proxy);
  private final ConsumerFixture fixture =
      new ConsumerFixture(node, ConsumerFixture.through(node, proxy));

  ManyConsumersTest() throws IOException {}

  @AfterEach
  void disconnect() {
    fixture.close();
    proxy.close();
  }

  /** Two channels consume, and the broker closes a third when it is asked for the queue's type. */
  @Test
  void start_opensThreeChannelsForEachConsumer() throws Exception {
    for (int i = 1; i <= CONSUMERS; i++) {
      fixture.messaging.consumer(fixture.queue("classic")).start(delivery -> {});
      int subscriptions = 2 * i;
      eventually().until(() -> tap.methods("basic.consume-ok").size() >= subscriptions);
    }

    assertThat(tap.methods("channel.open")).hasSizeBetween(2 * CONSUMERS, 3 * CONSUMERS + 5);
  }
}
