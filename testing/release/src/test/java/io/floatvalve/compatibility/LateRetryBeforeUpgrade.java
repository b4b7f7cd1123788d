package io.floatvalve.compatibility;

import io.floatvalve.Delivery;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;

/** A program that leaves a retry which was stored clearly later than its original. */
public final class LateRetryBeforeUpgrade {
  static final Duration FIRST_CALL = Duration.ofSeconds(3);

  /** The file with a time at which the original was already stored. */
  static final String PUBLISHED_FILE = "published";

  private LateRetryBeforeUpgrade() {}

  /** The arguments are those of {@link BeforeUpgrade#main}. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[3]);
    BeforeUpgrade.writeLocationOfJar(folder);
    try (Orders orders = Orders.declare(Orders.Storage.valueOf(args[0]), args[1], args[2]);
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open();
        PullConsumer<byte[]> consumer = orders.consume()) {
      publisher.publish(Orders.message("late"));
      Files.writeString(folder.resolve(PUBLISHED_FILE), Instant.now().toString());
      Delivery<byte[]> delivery = Orders.next(consumer);
      Thread.sleep(FIRST_CALL.toMillis());
      delivery.retryAfter(Duration.parse(args[4]));
      orders.awaitResults("retried", 1);
    }
  }
}
