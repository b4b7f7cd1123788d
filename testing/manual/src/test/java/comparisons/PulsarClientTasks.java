package comparisons;

import java.util.function.Consumer;
import org.apache.pulsar.client.api.DeadLetterPolicy;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.client.impl.MultiplierRedeliveryBackoff;

/** Publishes and consumes with dead letters on Pulsar, with Pulsar's Java client. */
final class PulsarClientTasks {
  private PulsarClientTasks() {}

  static PulsarClient run(String url, long retryMillis, Order order, Consumer<Order> bill)
      throws Exception {
    // Task 12 of docs/comparison.md
    var client = PulsarClient.builder().serviceUrl(url).build();
    var orders = client.newProducer(Schema.JSON(Order.class)).topic("orders").create();
    orders.send(order);
    client
        .newConsumer(Schema.JSON(Order.class))
        .topic("orders")
        .subscriptionName("billing")
        .subscriptionType(SubscriptionType.Shared)
        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .deadLetterPolicy(
            DeadLetterPolicy.builder()
                .maxRedeliverCount(4)
                .deadLetterTopic("orders-billing-DLQ")
                .initialSubscriptionName("billing")
                .build())
        .negativeAckRedeliveryBackoff(
            MultiplierRedeliveryBackoff.builder()
                .minDelayMs(retryMillis)
                .maxDelayMs(300_000)
                .build())
        .messageListener(
            (consumer, message) -> {
              try {
                bill.accept(message.getValue());
                consumer.acknowledgeAsync(message);
              } catch (Exception e) {
                consumer.negativeAcknowledge(message);
              }
            })
        .subscribe();
    // End of task 12 of docs/comparison.md
    return client;
  }
}
