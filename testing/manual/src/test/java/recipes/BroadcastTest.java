package recipes;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionMode;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;

/** The recipe that gives every instance all messages of a Pulsar topic. */
@NeedsPulsar
final class BroadcastTest {
  private final String topic = "prices-" + UUID.randomUUID();

  private void read(PulsarMessaging messaging, Consumer<String> cache) {
    messaging
        .consumer(topic, Schema.STRING)
        .subscription("cache-" + UUID.randomUUID())
        .subscriptionType(SubscriptionType.Exclusive)
        .configureConsumer(consumer -> consumer.subscriptionMode(SubscriptionMode.NonDurable))
        .ordered()
        .start(delivery -> cache.accept(delivery.value()));
  }

  @Test
  void everyInstance_readsAllInOrder_andLeavesNoSubscription(PulsarNode node) {
    List<String> prices = IntStream.range(0, 40).mapToObj(String::valueOf).toList();
    List<String> first = new CopyOnWriteArrayList<>();
    List<String> second = new CopyOnWriteArrayList<>();
    AtomicBoolean failed = new AtomicBoolean();
    try (var messaging = PulsarMessaging.create(node.serviceUrl())) {
      messaging.declareSubscription(topic, "archive"); // keeps the messages, as a retention does
      var publisher = messaging.publisher(topic, Schema.STRING).open();
      read(messaging, first::add);
      prices.subList(0, 20).forEach(publisher::publish);
      read(
          messaging,
          price -> {
            if (price.equals("5") && !failed.getAndSet(true)) {
              throw new IllegalStateException("fails once");
            }
            second.add(price);
          });
      eventually().untilTrue(failed);

      node.rest().unloadTopic(topic);
      prices.subList(20, 40).forEach(publisher::publish);

      eventually().until(() -> first.contains("39") && second.contains("39"));
      assertThat(first.stream().distinct()).isEqualTo(prices);
      assertThat(second.stream().distinct()).isEqualTo(prices);
    }
    eventually()
        .untilAsserted(
            () ->
                assertThat(node.rest().topicStats(topic).names("subscriptions"))
                    .containsOnly("archive"));
  }
}
