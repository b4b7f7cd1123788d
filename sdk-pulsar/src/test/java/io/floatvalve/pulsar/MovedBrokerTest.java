package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The round trip is measured anew when Pulsar's client reconnects by itself. */
@NeedsPulsar(ownProcess = true)
final class MovedBrokerTest {
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void prefetch_followsABrokerThatIsFartherAway(boolean onePartition, PulsarNode node)
      throws Exception {
    String topic = BrokerFixture.topic("moved");
    String busy = topic + "-partition-0";
    node.rest().createPartitionedTopic(topic, 2);
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      messaging.declareSubscription(topic, "s");
      BrokerFixture.send(node, busy, 0, 3_000);
      BrokerFixture.from(messaging, topic).start(delivery -> Thread.sleep(300));
      eventually().untilAsserted(() -> assertThat(messaging.explain()).contains("round trip"));

      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(300));
      if (onePartition) {
        node.rest().unloadTopic(busy);
      } else {
        proxy.cut(FaultProxy.Cut.RESET);
      }

      eventually()
          .untilAsserted(
              () ->
                  assertThat(messaging.explain()).containsPattern("round trip:? +[3-9]\\d\\d ms"));
      // The 16 handlers finish 32 messages in two round trips.
      eventually()
          .during(Duration.ofSeconds(2))
          .until(() -> Readings.count(messaging, "consumer.prefetch") > 32);
    }
  }
}
