package io.floatvalve.published;

import static java.util.concurrent.TimeUnit.MINUTES;

import io.floatvalve.Messaging;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/** A program that publishes a record, lets it fail twice, and reads it from the dead letters. */
final class RoundTrip {
  record Order(String id) {}

  private RoundTrip() {}

  public static void main(String[] args) throws Exception {
    var codec = JsonCodec.of(Order.class);
    String queue = "orders-" + UUID.randomUUID();
    var received = new CompletableFuture<Order>();
    try (Messaging messaging =
        RabbitMessaging.builder()
            .uri(args[0])
            .connectionFactory(factory -> factory.setRequestedHeartbeat(30))
            .build()) {
      messaging.declare(queue);
      messaging.declare(queue + ".dead");
      messaging
          .consumer(queue, codec)
          .retryDelays(Duration.ofMillis(10))
          .maxAttempts(2)
          .deadLetter(queue + ".dead")
          .start(delivery -> delivery.retry());
      messaging.consumer(queue + ".dead", codec).start(each -> received.complete(each.value()));
      messaging.publisher(queue, codec).open().publish(new Order("1"));
      System.out.println("Received " + received.get(1, MINUTES));
    }
  }
}
