package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.MessageConsumer;
import java.net.ConnectException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A program that uses the API of 0.6.0, and handles the messages that an instance has handed over
 * in an outage. None of them may have used an attempt.
 */
public final class HandedOverReader {
  static final List<String> IDS = Orders.ids("first", "second", "third", "fourth");

  private HandedOverReader() {}

  /** The arguments are the broker's URI, the name of a queue, and a folder for files. */
  public static void main(String[] args) throws Exception {
    BeforeUpgrade.writeLocationOfJar(Path.of(args[2]));
    List<String> firstAttempts = new CopyOnWriteArrayList<>();
    try (Orders orders = Orders.declare(Orders.Storage.DEFAULT_QUEUE, args[0], args[1])) {
      MessageConsumer consumer =
          orders
              .consumer(orders.source())
              .backOffOn(ConnectException.class)
              .start(
                  delivery -> {
                    if (delivery.attempt() == 1) {
                      firstAttempts.add(delivery.message().messageId());
                    }
                  });
      try (consumer) {
        orders.awaitResults("acknowledged", IDS.size());
      }
    }
    assertThat(firstAttempts).containsExactlyInAnyOrderElementsOf(IDS);
  }
}
