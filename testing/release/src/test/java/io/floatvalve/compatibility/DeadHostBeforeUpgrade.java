package io.floatvalve.compatibility;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import java.net.ConnectException;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;

/**
 * A program that uses the API of 0.6.0, and leaves the retry of a message that keeps failing while
 * others succeed. Some of the others can remain in the queue.
 */
public final class DeadHostBeforeUpgrade {
  static final String ID = "dead-host";

  /** A message only counts as one that keeps failing once at least ten new ones have succeeded. */
  private static final int SUCCESSES_BEFORE = 20;

  private final CountDownLatch failedAgain = new CountDownLatch(1);
  private volatile boolean failed;
  private volatile boolean succeededSinceFailure;

  private DeadHostBeforeUpgrade() {}

  /** The arguments are the broker's URI, the name of a queue, and a folder for files. */
  public static void main(String[] args) throws Exception {
    BeforeUpgrade.writeLocationOfJar(Path.of(args[2]));
    try (Orders orders = Orders.declare(Orders.Storage.DEFAULT_QUEUE, args[0], args[1])) {
      new DeadHostBeforeUpgrade().run(orders);
    }
  }

  private void run(Orders orders) throws InterruptedException {
    MessageConsumer consumer =
        orders
            .consumer(orders.source())
            .concurrency(1)
            .backOffOn(ConnectException.class)
            .start(this::handle);
    try (consumer;
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open()) {
      for (int i = 0; !failedAgain.await(20, MILLISECONDS); i++) {
        publisher.publish(Orders.message(i == SUCCESSES_BEFORE ? ID : "healthy-" + i));
      }
    }
  }

  private void handle(Delivery<byte[]> delivery) throws ConnectException {
    if (!ID.equals(delivery.message().messageId())) {
      succeededSinceFailure = failed;
      return;
    }
    failed = true;
    if (succeededSinceFailure) {
      failedAgain.countDown();
    }
    throw new ConnectException("the host of one customer is down");
  }
}
