package examples;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;

/** Finishes running handlers when the process is stopped by Ctrl-C, Docker or Kubernetes. */
public final class ShutdownOnSigterm {
  public static void main(String[] args) {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    var messaging = RabbitMessaging.create(uri);
    Runtime.getRuntime().addShutdownHook(new Thread(messaging::close));

    messaging.declare("slow");
    messaging
        .consumer("slow", Codec.text())
        .concurrency(2)
        .start(
            delivery -> {
              System.out.println("Begin " + delivery.value());
              Thread.sleep(2_000);
              System.out.println("End " + delivery.value());
            });

    var publisher = messaging.publisher("slow", Codec.text()).open();
    for (int i = 1; i <= 10; i++) {
      publisher.publish("message " + i);
    }
    System.out.println(
        "Press Ctrl-C. Running handlers finish, and the other messages stay in the queue.");
  }
}
