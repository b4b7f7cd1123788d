package examples;

import io.floatvalve.Codec;
import io.floatvalve.pulsar.PulsarMessaging;
import java.util.Collections;

/** A slow consumer prefetches only a few messages, so that other consumers receive the rest. */
public final class SlowConsumerOnPulsar {
  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "pulsar://localhost:6650";
    try (var messaging = PulsarMessaging.create(uri)) {
      messaging.declareSubscription("images", "resize");
      messaging
          .publisher("images", Codec.text())
          .open()
          .publishAll(Collections.nCopies(2_000, "image"));

      messaging
          .consumer("images", Codec.text())
          .subscription("resize")
          .concurrency(2)
          .start(delivery -> Thread.sleep(100));
      for (int second = 1; second <= 5; second++) {
        Thread.sleep(1_000);
        messaging.metrics().stream()
            .filter(metric -> metric.name().contains("prefetch"))
            .forEach(metric -> System.out.println(metric.name() + " = " + metric.value()));
      }
      System.out.println(messaging.explain());
    }
  }
}
