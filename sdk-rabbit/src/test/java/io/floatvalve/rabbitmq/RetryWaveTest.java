package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Messages fail steadily, and each retry is acknowledged before the next one arrives. */
@NeedsRabbit
final class RetryWaveTest {
  private static final int MESSAGES = 300;

  @Test
  void retriesThatWaitForThePrefetchOfTheirQueue_raiseIt(RabbitNode node) throws Exception {
    try (ConsumerFixture fixture = new ConsumerFixture(node);
        FaultProxy proxy = node.openProxy()) {
      String queue = fixture.queue("quorum");
      AmqpTap tap = AmqpTap.on(proxy);
      List<Integer> retried = new CopyOnWriteArrayList<>();

      try (Messaging messaging = ConsumerFixture.through(node, proxy).build()) {
        messaging
            .consumer(queue)
            .concurrency(2)
            .prefetch(MESSAGES)
            .retryDelays(Duration.ofMillis(1))
            .start(
                delivery -> {
                  if (delivery.attempt() == 1) {
                    Thread.sleep(5);
                    delivery.retry();
                  } else {
                    retried.add(ConsumerFixture.number(delivery));
                  }
                });
        eventually().until(() -> tap.methods("basic.consume-ok").size() >= 2);
        proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(250));
        fixture.publish(queue, 0, MESSAGES);
        eventually().until(() -> retried.size() >= MESSAGES);

        assertThat(tap.methods("basic.qos"))
            .anyMatch(qos -> "256".equals(qos.arguments().get("prefetch-count")));
      }
      assertThat(retried)
          .containsExactlyInAnyOrderElementsOf(IntStream.range(0, MESSAGES).boxed().toList());
      assertThat(fixture.broker.stored(queue + ".retry")).isEmpty();
    }
  }
}
