package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Pulsar's client would allow each partition only its share of 50,000 unconfirmed messages. */
@NeedsPulsar(ownProcess = true)
final class ManyPartitionsTest {
  @Test
  void jobThatIsSortedByKey_isStoredWhole(PulsarNode node) {
    assertStoresAll(node, 64, 20_000);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(ints = {8, 16, 32, 128})
  void largeJob_isStoredWhole(int partitions, PulsarNode node) {
    assertStoresAll(node, partitions, 200_000);
  }

  private static void assertStoresAll(PulsarNode node, int partitions, int count) {
    String topic = BrokerFixture.topic("sorted");
    node.rest().createPartitionedTopic(topic, partitions);
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      var publisher = messaging.publisher(topic).timeout(Duration.ofMinutes(2)).open();
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(50));

      var outcomes =
          IntStream.range(0, count)
              .mapToObj(i -> Message.builder(new byte[10]).key("customer-" + i / 20_000).build())
              .map(message -> publisher.publishAsync(message))
              .toList();

      long confirmed =
          outcomes.stream().filter(each -> each.join() instanceof PublishOutcome.Confirmed).count();
      assertThat(confirmed).isEqualTo(count);
      long stored =
          IntStream.range(0, partitions)
              .mapToLong(
                  i -> node.rest().topicStats(topic + "-partition-" + i).number("msgInCounter"))
              .sum();
      assertThat(stored).isEqualTo(count);
    }
  }
}
