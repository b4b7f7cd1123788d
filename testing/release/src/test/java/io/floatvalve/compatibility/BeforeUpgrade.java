package io.floatvalve.compatibility;

import io.floatvalve.Delivery;
import io.floatvalve.LatencyLog;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * A program that runs with the jars of any version. It leaves dead letters, retries that wait for
 * their third attempt, messages that nobody has received, and a latency log.
 */
public final class BeforeUpgrade {
  static final String REASON = "unknown customer";

  /** The file with the time before which no retry is due. */
  static final String DUE_FILE = "due";

  /** The file with the location of the jar that this program has used. */
  static final String JAR_FILE = "jar";

  private BeforeUpgrade() {}

  /**
   * The arguments are the kind of storage, the broker's URI, the source, a folder for files, and
   * the delay of the retries.
   */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[3]);
    writeLocationOfJar(folder);
    try (Orders orders = Orders.declare(Orders.Storage.valueOf(args[0]), args[1], args[2]);
        LatencyLog log = LatencyLog.open(folder, Duration.ofMillis(100));
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open()) {
      log.add("orders", publisher::latency);
      try (PullConsumer<byte[]> consumer = orders.consume()) {
        for (String id : Orders.ids("dead")) {
          publisher.publish(Orders.message(id));
          Orders.next(consumer).deadLetter(REASON);
        }
        Orders.ids("retry").forEach(id -> publisher.publish(Orders.message(id)));
        Files.writeString(
            folder.resolve(DUE_FILE), failTwice(consumer, Duration.parse(args[4])).toString());
        orders.awaitResults("dead_lettered", Orders.COUNT);
        orders.awaitResults("retried", 2 * Orders.COUNT);
      }
      Orders.ids("queued").forEach(id -> publisher.publish(Orders.message(id)));
    }
  }

  static void writeLocationOfJar(Path folder) throws Exception {
    Files.writeString(
        folder.resolve(JAR_FILE),
        Path.of(Messaging.class.getProtectionDomain().getCodeSource().getLocation().toURI())
            .toString());
  }

  /** One failure is too few: a retry whose count cannot be read is taken for a second attempt. */
  private static Instant failTwice(PullConsumer<byte[]> consumer, Duration delay)
      throws InterruptedException {
    List<Delivery<byte[]>> secondAttempts = new ArrayList<>();
    while (secondAttempts.size() < Orders.COUNT) {
      Delivery<byte[]> delivery = Orders.next(consumer);
      if (delivery.attempt() == 1) {
        delivery.retryAfter(Duration.ofMillis(10));
      } else {
        secondAttempts.add(delivery);
      }
    }
    Instant due = Instant.now().plus(delay);
    secondAttempts.forEach(delivery -> delivery.retryAfter(delay));
    return due;
  }
}
