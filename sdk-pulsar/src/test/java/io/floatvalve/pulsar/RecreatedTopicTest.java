package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.pulsar.PublisherIncidentsTest.stored;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.junit.jupiter.api.Test;

/** An operator replaces a topic by one with fewer partitions. */
@NeedsPulsar
final class RecreatedTopicTest {
  @Test
  void consumerAndPublisher_waitForTheTopic_insteadOfCreatingIt(PulsarNode node) throws Exception {
    String orders = topic("recreated");
    node.rest().createPartitionedTopic(orders, 8);
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = messaging(node)) {
      messaging
          .consumer(orders, Codec.text())
          .name("reader")
          .subscription("s")
          .initialPosition(SubscriptionInitialPosition.Latest)
          .start(delivery -> handled.add(delivery.value()));
      var publisher = messaging.publisher(orders, Codec.text()).name("writer").open();
      eventually().until(() -> messaging.health().status() == Health.Status.UP);

      node.rest().deleteTopic(orders);

      BrokerFixture.awaitFinding(messaging, "not-connected", "reader", "Cannot consume");
      eventually().until(() -> publisher.publishAsync("lost").join() instanceof Returned);
      assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN);

      node.rest().createPartitionedTopic(orders, 4);

      send(node, orders, 0, 1);
      eventually().until(() -> publisher.publishAsync("1").join() instanceof Confirmed);
      eventually().untilAsserted(() -> assertThat(handled).containsOnly("0", "1"));
    }
  }

  @Test
  void idlePublisher_noticesAQuickReplacement(PulsarNode node) throws Exception {
    String orders = topic("recreated");
    node.rest().createPartitionedTopic(orders, 8);
    Queue<Event> events = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging =
        BrokerFixture.builder(node.serviceUrl()).onEvent(events::add).build()) {
      var publisher = messaging.publisher(orders, Codec.text()).open();
      publisher.publish("before");

      node.rest().deleteTopic(orders);
      node.rest().createPartitionedTopic(orders, 4);

      eventually()
          .until(
              () ->
                  events.stream().filter(each -> each.text().startsWith("connected to")).count()
                      >= 2);
      for (int i = 0; i < 20; i++) {
        String key = "key-" + i;
        publisher.publish("after", message -> message.key(key));
      }
      assertThat(stored(node, orders)).filteredOn("after"::equals).hasSize(20);
    }
  }
}
