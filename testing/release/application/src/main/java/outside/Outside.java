package outside;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.concurrent.CompletableFuture;

/**
 * An application that uses only the published artifacts of Floatvalve. Publishes a message and
 * receives it.
 */
public final class Outside {
  public static void main(String[] args) throws Exception {
    var received = new CompletableFuture<String>();
    try (var messaging = RabbitMessaging.create(args[0])) {
      messaging.declare("outside");
      messaging
          .consumer("outside", Codec.text())
          .start(delivery -> received.complete(delivery.value()));
      messaging.publisher("outside", Codec.text()).open().publish("hello");
      System.out.println("Received: " + received.get(10, SECONDS));
    }
  }
}
