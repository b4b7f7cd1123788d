package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The first prefetch of a single active consumer that is not ordered, under a delivery limit. */
@NeedsRabbit(ownProcess = true)
class SingleActiveStartTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.sharedProcess());

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  private String queue(int messages) throws Exception {
    String queue =
        fixture.queue("quorum", Map.of("x-single-active-consumer", true, "x-delivery-limit", 20));
    fixture.publish(queue, 0, messages);
    return queue;
  }

  @Test
  void restartOfAPullConsumer_countsNoMoreDeliveriesThanAPrefetchOf250() throws Exception {
    String queue = queue(1_000);

    try (PullConsumer<byte[]> consumer = fixture.messaging.consumer(queue).pull()) {
      assertThat(consumer.poll(Duration.ofSeconds(30))).isNotNull();
    }

    eventually().until(() -> fixture.ready(queue) == 1_000);
    try (var reader = new PlainQuorumConsumer(fixture.node, queue)) {
      reader.subscribe("reader", 1_000, 0).await(1_000);
      assertThat(reader.received.stream().filter(each -> each.getEnvelope().isRedeliver()).count())
          .isBetween(100L, 250L);
    }
  }

  @Test
  void quickBatchesOfADistantBroker_startLow_andGetMore() throws Exception {
    String queue = queue(6_000);
    try (FaultProxy proxy = fixture.node.openProxy();
        RabbitMessaging instance = watch(ConsumerFixture.through(fixture.node, proxy).build())) {
      AmqpTap tap = AmqpTap.on(proxy);
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(50));
      AtomicInteger handled = new AtomicInteger();
      instance
          .consumer(queue)
          .concurrency(1)
          .startBatch(50, Duration.ofMillis(10), batch -> handled.addAndGet(batch.size()));

      eventually().until(() -> handled.get() == 6_000);
      assertThat(tap.methods("basic.qos"))
          .map(each -> Integer.parseInt(each.arguments().get("prefetch-count")))
          .contains(240)
          .anyMatch(each -> each > 240);
    }
  }
}
