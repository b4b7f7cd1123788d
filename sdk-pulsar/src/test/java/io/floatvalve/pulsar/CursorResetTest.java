package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An operator resets the cursor, and the application continues while the consumer reconnects. */
@NeedsPulsar
@Timeout(180)
final class CursorResetTest {
  private static final int MESSAGES = 100;
  private static final int BATCH = 10;

  @ParameterizedTest
  @EnumSource(names = {"Shared", "Key_Shared", "Failover"})
  void resetInAHalfHandledBatch_deliversEveryMessage(SubscriptionType type, PulsarNode node)
      throws Exception {
    String topic = BrokerFixture.topic("reset");
    BrokerFixture.send(node, topic, 0, MESSAGES, BATCH);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      PullConsumer<byte[]> consumer =
          BrokerFixture.from(messaging, topic)
              .subscriptionType(type)
              // An acknowledgement that is sent after the reset would count for the new delivery.
              .configureConsumer(c -> c.acknowledgmentGroupTime(0, TimeUnit.SECONDS))
              .pull();
      List<Delivery<byte[]>> batch = new ArrayList<>();
      while (batch.size() < BATCH) {
        batch.add(requireNonNull(consumer.poll(TIMEOUT)));
      }
      batch.subList(0, BATCH / 2).forEach(Delivery::ack);
      // The answer follows the acknowledgements, so none of them arrives during the reset.
      messaging.consumer(topic).subscription("other").pull().close();

      node.rest()
          .send("POST", "persistent/public/default/" + topic + "/subscription/s/resetcursor/0", "");

      Set<Integer> handled = new HashSet<>();
      eventually()
          .pollInSameThread()
          .untilAsserted(
              () -> {
                handleWaiting(consumer, handled);
                assertThat(handled).hasSize(MESSAGES);
                assertThat(BrokerFixture.backlog(node, topic)).isZero();
              });
      batch.subList(BATCH / 2, BATCH).forEach(Delivery::ack);
    }
  }

  private static void handleWaiting(PullConsumer<byte[]> consumer, Set<Integer> handled)
      throws InterruptedException {
    for (Delivery<byte[]> next; (next = consumer.poll(Duration.ofMillis(100))) != null; ) {
      handled.add(BrokerFixture.numberOf(next));
      next.ack();
    }
  }
}
