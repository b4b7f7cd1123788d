package examples;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.concurrent.CountDownLatch;

/** Publishes one message and receives it. */
public final class Hello {
  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declare("hello"); // creates the queue if it does not exist
      var received = new CountDownLatch(1);
      messaging
          .consumer("hello", Codec.text())
          .start(
              delivery -> {
                System.out.println("Received: " + delivery.value());
                received.countDown();
              });

      messaging.publisher("hello", Codec.text()).open().publish("Hello World!");
      System.out.println("Published: the broker has stored the message");
      received.await();
    } // close() waits for running handlers
  }
}
