package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.RateLimit;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.Producer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@NeedsPulsar
@Timeout(300)
final class ConsumerRateLimitTest {
  private static final int PARTITIONS = 6;
  private static final int PER_PARTITION = 20;
  private static final int ALL = PARTITIONS * PER_PARTITION;

  /** A consumer with the same rate for the whole topic serves as the clock. */
  @Test
  void perPartition_allowsTheRateForEachPartition(PulsarNode node) throws Exception {
    String topic = BrokerFixture.topic("rate");
    node.rest().createPartitionedTopic(topic, PARTITIONS);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      messaging.declareSubscription(topic, "each");
      messaging.declareSubscription(topic, "whole");
      fillPartitions(node, topic);
      AtomicInteger each = new AtomicInteger();
      AtomicInteger whole = new AtomicInteger();
      messaging
          .consumer(topic)
          .subscription("whole")
          .rateLimit(RateLimit.messagesPerSecond(5))
          .start(delivery -> whole.incrementAndGet());

      messaging
          .consumer(topic)
          .subscription("each")
          .rateLimit(RateLimit.messagesPerSecond(5).perPartition())
          .start(delivery -> each.incrementAndGet());

      eventually().until(() -> each.get() == ALL || whole.get() > ALL / 2);
      assertThat(each).hasValue(ALL);
      assertThat(whole).hasValueGreaterThan(PER_PARTITION / 2);
    }
  }

  private static void fillPartitions(PulsarNode node, String topic) throws Exception {
    for (int partition = 0; partition < PARTITIONS; partition++) {
      try (Producer<byte[]> plain =
          BrokerFixture.pulsarClient(node)
              .newProducer()
              .topic(topic + "-partition-" + partition)
              .enableBatching(false)
              .create()) {
        for (int i = 0; i < PER_PARTITION; i++) {
          plain.send(new byte[1]);
        }
      }
    }
  }
}
