package io.floatvalve.compatibility;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.nio.file.Path;

/**
 * A program that uses the API of 782ec432. It leaves a latency log with returned messages, and one
 * message in a queue with a single active consumer and no delivery limit.
 */
public final class ReturnsBeforeUpgrade {
  static final String ID = "queued";

  private ReturnsBeforeUpgrade() {}

  /** The arguments are the broker's URI, the queue, and a folder for files. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[2]);
    BeforeUpgrade.writeLocationOfJar(folder);
    try (RabbitMessaging messaging = RabbitMessaging.create(args[0])) {
      messaging.logLatencies(folder);
      messaging.declare(queue(args[1]));
      messaging.publisher(args[1]).open().publish(Orders.message(ID));
      Publisher<byte[]> unbound =
          messaging.exchangePublisher("amq.direct", args[1], Codec.bytes()).name("unbound").open();
      Orders.ids("returned").forEach(id -> unbound.publishAsync(Orders.message(id)).join());
    }
  }

  static RabbitQueue queue(String name) {
    return RabbitQueue.quorum(name).withoutDeliveryLimit().singleActiveConsumer();
  }
}
