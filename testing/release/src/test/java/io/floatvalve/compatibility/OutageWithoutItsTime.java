package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.DeadLetters;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.compatibility.Orders.Storage;
import java.net.ConnectException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/** A service that knows no {@code maxOutage} takes over a retry, which fails there too. */
public final class OutageWithoutItsTime {
  private OutageWithoutItsTime() {}

  /** The last argument says whether the message first becomes a dead letter, and is replayed. */
  public static void main(String[] args) throws Exception {
    BeforeUpgrade.writeLocationOfJar(Path.of(args[3]));
    try (Orders orders = Orders.declare(Storage.valueOf(args[0]), args[1], args[2])) {
      if (Boolean.parseBoolean(args[4])) {
        deadLetterAndReplay(orders);
      }
      AtomicInteger attempt = new AtomicInteger();
      MessageConsumer consumer =
          orders
              .consumer(orders.source())
              .backOffOn(ConnectException.class)
              .start(
                  delivery -> {
                    attempt.set(delivery.attempt());
                    throw new ConnectException("the database is down");
                  });
      try (consumer) {
        orders.awaitResults("requeued", 1);
        assertThat(consumer.pause(Duration.ofMinutes(1))).isTrue();
      }
      assertThat(attempt).hasValue(1);
    }
  }

  private static void deadLetterAndReplay(Orders orders) throws InterruptedException {
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      Orders.next(consumer).deadLetter("invalid");
      orders.awaitResults("dead_lettered", 1);
    }
    DeadLetters letters = orders.messaging().deadLetters(orders.source() + ".dead");
    assertThat(letters.subscription("billing").replay()).isOne();
  }
}
