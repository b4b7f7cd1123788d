package comparisons;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.Schema;

/** Publishes and consumes with dead letters on Pulsar, with Floatvalve. */
final class FloatvalvePulsarTasks {
  private FloatvalvePulsarTasks() {}

  static Messaging run(String url, Order order, Consumer<Order> bill) {
    // Task 12 of docs/comparison.md
    var messaging = PulsarMessaging.create(url);
    messaging
        .consumer("orders", Schema.JSON(Order.class))
        .subscription("billing")
        .deadLetter("orders-billing-DLQ")
        .start(delivery -> bill.accept(delivery.value()));
    var orders = messaging.publisher("orders", Schema.JSON(Order.class)).open();
    orders.publish(order);
    // End of task 12 of docs/comparison.md
    return messaging;
  }
}
