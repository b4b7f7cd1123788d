package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.Producer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A consumer reports batches that break the order that it asks for. */
@NeedsPulsar
@Timeout(300)
final class BatchOrderTest {
  private static final String CODE = "order-not-kept";
  private static final int MESSAGES = 300;

  private final String topic = topic("order");
  private final AtomicInteger handled = new AtomicInteger();

  @Test
  void totalOrder_reportsBatchesByKey(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      BrokerFixture.from(messaging, topic).ordered().start(delivery -> handled.incrementAndGet());
      publishAndAwait(node, BatcherBuilder.DEFAULT);
      assertNotReported(messaging);

      publishAndAwait(node, BatcherBuilder.KEY_BASED);
      eventually().until(() -> findings(messaging).contains(CODE));
    }
  }

  @Test
  void orderByKey_reportsMixedBatches_ifConsumersShareThem(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      startByKey(messaging, "first");
      publishAndAwait(node, BatcherBuilder.DEFAULT);
      startByKey(messaging, "second");
      publishAndAwait(node, BatcherBuilder.KEY_BASED);
      assertNotReported(messaging);

      publishAndAwait(node, BatcherBuilder.DEFAULT);
      eventually().until(() -> findings(messaging).contains(CODE));
    }
  }

  private void startByKey(PulsarMessaging messaging, String name) {
    BrokerFixture.from(messaging, topic)
        .name(name)
        .orderedBy(Message::key)
        .start(delivery -> handled.incrementAndGet());
  }

  private static void assertNotReported(PulsarMessaging messaging) {
    eventually()
        .pollDelay(Duration.ofMillis(1500))
        .untilAsserted(() -> assertThat(findings(messaging)).doesNotContain(CODE));
  }

  /** Publishes groups of six messages, in which three keys take turns. */
  private void publishAndAwait(PulsarNode node, BatcherBuilder batcher) throws Exception {
    int expected = handled.get() + MESSAGES;
    try (Producer<byte[]> producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(topic)
            .batcherBuilder(batcher)
            .batchingMaxMessages(6)
            .batchingMaxPublishDelay(1, TimeUnit.MINUTES)
            .create()) {
      for (int i = 0; i < MESSAGES; i++) {
        var unused =
            producer.newMessage().key("k" + (i / 6 + i % 3)).value(new byte[1]).sendAsync();
      }
      producer.flush();
    }
    eventually().until(() -> handled.get() >= expected && backlog(node, topic) == 0);
  }
}
