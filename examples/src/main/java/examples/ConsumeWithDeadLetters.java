package examples;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;

import io.floatvalve.Delivery;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.List;

/** Retries messages that failed, and moves those that keep failing to a dead-letter queue. */
public final class ConsumeWithDeadLetters {
  record Order(int id, String customer) {}

  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declare("orders");
      messaging
          .consumer("orders", JsonCodec.of(Order.class))
          .deadLetter("orders.dead")
          .retryDelays(ofMillis(100), ofMillis(500)) // default: 1 s, 10 s, 1 min, 5 min
          .maxAttempts(3)
          .start(ConsumeWithDeadLetters::bill);

      messaging
          .publisher("orders", JsonCodec.of(Order.class))
          .open()
          .publishAll(List.of(new Order(1, "Ada"), new Order(2, ""), new Order(3, "Grace")));

      try (var dead = messaging.consumer("orders.dead", JsonCodec.of(Order.class)).pull()) {
        for (int i = 0; i < 2; i++) {
          var delivery = dead.poll(ofSeconds(10));
          System.out.println("Dead letter: " + delivery.value());
          delivery
              .message()
              .headers()
              .forEach((name, value) -> System.out.println("  " + name + ": " + value));
          delivery.ack();
        }
      }
    }
  }

  private static void bill(Delivery<Order> delivery) {
    var order = delivery.value();
    if (order.customer().isEmpty()) {
      delivery.deadLetter("order without a customer"); // without further attempts
      return;
    }
    System.out.println("Billing " + order + ", attempt " + delivery.attempt());
    if (order.customer().equals("Grace")) {
      // After this exception, the message is retried.
      throw new IllegalStateException("the billing service does not answer");
    }
  } // when the method returns, the message is acknowledged
}
