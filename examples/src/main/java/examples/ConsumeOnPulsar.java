package examples;

import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.pulsar.PulsarMessaging;
import java.util.concurrent.CountDownLatch;

/**
 * Publishes and consumes on Pulsar. Apart from the subscription, the code is the same as for
 * RabbitMQ.
 */
public final class ConsumeOnPulsar {
  record Order(int id, String product) {}

  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "pulsar://localhost:6650";
    var done = new CountDownLatch(3);
    try (var messaging = PulsarMessaging.create(uri)) {
      messaging
          .consumer("orders", JsonCodec.of(Order.class))
          .subscription("billing")
          .deadLetter("orders-billing-DLQ")
          .start(
              delivery -> {
                System.out.println("Billing " + delivery.value());
                done.countDown();
              });

      var orders = messaging.publisher("orders", JsonCodec.of(Order.class)).open();
      for (int id = 1; id <= 3; id++) {
        orders.publish(new Order(id, "pencil")); // waits until the broker has stored the message
      }
      done.await();
    }
  }
}
