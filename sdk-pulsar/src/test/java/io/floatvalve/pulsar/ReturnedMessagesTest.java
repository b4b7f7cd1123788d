package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A consumer whose handlers are busy returns waiting messages to the broker. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
@Tag("slow")
final class ReturnedMessagesTest {
  private static final int MESSAGES = 1_000;

  @Test
  void allAreHandled_ifTheBrokerCountsNoRedeliveries() throws Exception {
    try (PulsarNode node =
        PulsarNode.start(List.of("subscriptionRedeliveryTrackerEnabled=false"))) {
      assertThat(redeliveriesAfterBeingBusy(node, Duration.ZERO)).hasSize(MESSAGES);
    }
  }

  /** Consumers of Pulsar's client dead-letter a message by its redelivery count. */
  @Test
  void message_isReturnedOnceAtMost(PulsarNode node) throws Exception {
    assertThat(redeliveriesAfterBeingBusy(node, Duration.ofSeconds(5)).values())
        .hasSize(MESSAGES)
        .isSubsetOf(0, 1);
  }

  /** Returns the redelivery count of each handled message. */
  private static Map<Integer, Integer> redeliveriesAfterBeingBusy(PulsarNode node, Duration busy)
      throws Exception {
    String topic = topic("returned");
    send(node, topic, 0, MESSAGES);
    Map<Integer, Integer> handled = new ConcurrentHashMap<>();
    CountDownLatch free = new CountDownLatch(1);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      BrokerFixture.from(messaging, topic)
          .start(
              delivery -> {
                free.await();
                var message = delivery.unwrap(org.apache.pulsar.client.api.Message.class);
                handled.put(numberOf(delivery), message.getRedeliveryCount());
              });
      await("returned")
          .atMost(TIMEOUT)
          .until(() -> count(messaging, "consumer.messages", "requeued") > 0);
      await()
          .during(busy)
          .atMost(TIMEOUT)
          .until(() -> count(messaging, "consumer.waiting") < MESSAGES / 2);
      free.countDown();
      await().atMost(TIMEOUT).untilAsserted(() -> assertThat(backlog(node, topic)).isZero());
    }
    return handled;
  }
}
