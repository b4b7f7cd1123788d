package examples;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.Outages;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.net.ConnectException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Prints how many handlers may run while their service fails and recovers. */
public final class WaitOutAnOutage {
  private static volatile boolean down;

  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declare("parcels");
      var parcels = IntStream.range(0, 1_000).mapToObj(i -> "parcel " + i).toList();
      messaging.publisher("parcels", Codec.text()).open().publishAll(parcels);

      var left = new CountDownLatch(parcels.size());
      messaging
          .consumer("parcels", Codec.text())
          .concurrency(16)
          .backOffOn(Outages.network()) // the message waits, and uses no attempt,
          .maxOutage(Duration.ofHours(2)) // unless it still fails after two hours
          .deadLetter("parcels.dead")
          .start(
              delivery -> {
                callService();
                left.countDown();
              });

      for (int tick = 1; !left.await(500, TimeUnit.MILLISECONDS); tick++) {
        System.out.printf(
            "Service %s, limit %.0f, %d parcels left%n",
            down ? "down" : "up", limit(messaging), left.getCount());
        down = tick <= 5;
      }
      System.out.printf("All parcels are shipped, limit %.0f%n", limit(messaging));
    }
  }

  private static void callService() throws ConnectException, InterruptedException {
    if (down) {
      throw new ConnectException("the shipping service is down");
    }
    Thread.sleep(40);
  }

  private static double limit(Messaging messaging) {
    return messaging.metrics().stream()
        .filter(metric -> metric.name().equals("floatvalve.consumer.handlers.limit"))
        .mapToDouble(Metric::value)
        .sum();
  }
}
