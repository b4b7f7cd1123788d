package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** A producer's batch arrives as a whole, so the consumer has far more messages than it wants. */
@NeedsPulsar
final class RetriesBesideABatchTest {
  private static final int BATCH = 1_000;

  private final AtomicInteger handled = new AtomicInteger();
  private final AtomicInteger retries = new AtomicInteger();

  @Test
  void retries_continueWhileTheHandlersWorkThroughABatch(PulsarNode node) throws Exception {
    String topic = topic("beside");
    try (BrokerFixture fixture = new BrokerFixture(node);
        PulsarMessaging messaging = messaging(node)) {
      BrokerFixture.from(messaging, topic).concurrency(2).start(this::handle);
      fixture.send(topic, 0, 1);
      eventually().until(() -> retries.get() > 0);

      fixture.sendBatches(topic, 1, 1 + BATCH, BATCH);
      eventually().until(() -> handled.get() >= 20);

      int before = retries.get();
      eventually().until(() -> retries.get() >= before + 10);
      assertThat(handled.get()).isLessThan(BATCH / 2);
    }
  }

  private void handle(Delivery<byte[]> delivery) throws InterruptedException {
    if (numberOf(delivery) > 0) {
      Thread.sleep(50);
      handled.incrementAndGet();
    } else {
      retries.addAndGet(delivery.attempt() > 1 ? 1 : 0);
      delivery.retryAfter(Duration.ZERO);
    }
  }
}
