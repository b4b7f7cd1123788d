package io.floatvalve.pulsar;

import io.floatvalve.Publisher;
import io.floatvalve.testkit.PulsarNode;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;

/** A service that publishes to many partitioned topics, and consumes the first half of them. */
record LargeService(List<String> topics) {
  static LargeService create(PulsarNode node, int topics, int partitions) {
    var names = IntStream.range(0, topics).mapToObj(i -> BrokerFixture.topic("large")).toList();
    names.forEach(topic -> node.rest().createPartitionedTopic(topic, partitions));
    return new LargeService(names);
  }

  List<String> consumed() {
    return topics.subList(0, topics.size() / 2);
  }

  /** Each message fails once, so that the service also needs its connection for retries. */
  List<Publisher<byte[]>> open(PulsarMessaging messaging, Runnable onHandled) {
    for (String topic : consumed()) {
      BrokerFixture.from(messaging, topic)
          .start(
              delivery -> {
                if (delivery.attempt() == 1) {
                  throw new IllegalStateException("caused by the test");
                }
                onHandled.run();
              });
    }
    return topics.stream().map(topic -> messaging.publisher(topic).open()).toList();
  }

  List<Producer<byte[]>> open(PulsarClient client, Runnable onHandled)
      throws PulsarClientException {
    for (String topic : consumed()) {
      client
          .newConsumer()
          .topic(topic)
          .subscriptionName("plain")
          .subscriptionType(SubscriptionType.Shared)
          .messageListener((consumer, message) -> onHandled.run())
          .subscribe();
    }
    List<Producer<byte[]>> producers = new ArrayList<>();
    for (String topic : topics) {
      producers.add(client.newProducer().topic(topic).create());
    }
    return producers;
  }
}
