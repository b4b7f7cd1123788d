package io.floatvalve.compatibility;

import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;

/**
 * A program that runs with the jars of any version. It leaves a retry that waits after an outage
 * failure, and has used no attempt.
 */
public final class OutageBeforeUpgrade {
  static final String ID = "outage";

  private OutageBeforeUpgrade() {}

  /** The arguments are those of {@link BeforeUpgrade#main}. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[3]);
    Duration delay = Duration.parse(args[4]);
    BeforeUpgrade.writeLocationOfJar(folder);
    CompletableFuture<Instant> due = new CompletableFuture<>();
    try (Orders orders = Orders.declare(Orders.Storage.valueOf(args[0]), args[1], args[2]);
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open()) {
      MessageConsumer consumer =
          orders
              .consumer(orders.source())
              .backOffOn(ConnectException.class)
              .start(
                  delivery -> {
                    due.complete(Instant.now().plus(delay));
                    delivery.retryAfter(delay);
                    throw new ConnectException("the database is down");
                  });
      try (consumer) {
        publisher.publish(Orders.message(ID));
        Files.writeString(folder.resolve(BeforeUpgrade.DUE_FILE), due.get().toString());
      }
    }
  }
}
