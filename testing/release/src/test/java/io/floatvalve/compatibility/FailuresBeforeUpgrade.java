package io.floatvalve.compatibility;

import io.floatvalve.LatencyLog;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import java.net.ConnectException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;

/**
 * A program that uses the API of 0.3.0, and leaves a latency log with the series about failures.
 * Its one message has an outage failure, then an ordinary failure, and then succeeds.
 */
public final class FailuresBeforeUpgrade {
  private FailuresBeforeUpgrade() {}

  /** The arguments are those of {@link BeforeUpgrade#main}. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[3]);
    BeforeUpgrade.writeLocationOfJar(folder);
    CountDownLatch callsLeft = new CountDownLatch(3);
    try (Orders orders = Orders.declare(Orders.Storage.valueOf(args[0]), args[1], args[2]);
        LatencyLog log = LatencyLog.open(folder, Duration.ofMillis(100));
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open();
        MessageConsumer consumer =
            orders
                .consumer(orders.source())
                .backOffOn(ConnectException.class)
                .retryDelays(Duration.parse(args[4]))
                .start(delivery -> failTwice(callsLeft))) {
      log.add("billing", consumer::latency);
      publisher.publishAsync(Orders.message("failing")).join().orThrow();
      callsLeft.await();
    }
  }

  private static void failTwice(CountDownLatch callsLeft) throws ConnectException {
    callsLeft.countDown();
    if (callsLeft.getCount() == 2) {
      throw new ConnectException("the database is down");
    }
    if (callsLeft.getCount() == 1) {
      throw new IllegalStateException("the customer is locked");
    }
  }
}
