package io.floatvalve.demo;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;

/**
 * One instance of the service in part 3. Its two consumers differ only in their prefetch.
 *
 * <p>Each line of its input sets the milliseconds of a call, and is answered with the adaptive
 * prefetch. It also prints each handled message, and ends when its input does.
 */
final class Instance {
  static final int HANDLERS = 4;

  /** The default of Spring's {@code @RabbitListener}. That of Pulsar's client is 1,000. */
  static final int FIXED_PREFETCH = 250;

  private static volatile long callMillis;

  private Instance() {}

  /** Takes the queues of the adaptive and the fixed consumer, and the folder for the logs. */
  public static void main(String[] args) throws IOException {
    // Each consumer has its own Messaging, so that only the adaptive one is logged.
    try (Messaging adaptive = connect();
        Messaging fixed = connect()) {
      adaptive.logLatencies(Path.of(args[2]), Duration.ofSeconds(1), 16 << 20);
      consumer(adaptive, args[0]).start(delivery -> handle("adaptive", delivery.value()));
      consumer(fixed, args[1])
          .prefetch(FIXED_PREFETCH)
          .start(delivery -> handle("fixed", delivery.value()));

      var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        callMillis = Long.parseLong(line);
        System.out.println("prefetch " + prefetchOf(adaptive));
      }
    }
  }

  private static Messaging connect() {
    String uri = Objects.requireNonNull(System.getenv("BROKER_URI"), "BROKER_URI");
    return uri.startsWith("pulsar") ? PulsarMessaging.create(uri) : RabbitMessaging.create(uri);
  }

  private static ConsumerBuilder<String> consumer(Messaging messaging, String queue) {
    ConsumerBuilder<String> consumer =
        messaging instanceof RabbitMessaging rabbit
            ? rabbit.consumer(queue, Codec.text()).declareRetryQueues(false)
            : messaging.consumer(queue, Codec.text()).subscription("demo");
    return consumer.name("thumbnails").concurrency(HANDLERS);
  }

  /** A message contains the time at which it was to be published. */
  private static void handle(String consumer, String message) throws InterruptedException {
    long waitedMillis = System.currentTimeMillis() - Long.parseLong(message);
    Thread.sleep(callMillis);
    System.out.println(consumer + " " + message + " " + waitedMillis);
  }

  private static long prefetchOf(Messaging messaging) {
    return Math.round(
        messaging.metrics().stream()
            .filter(metric -> metric.name().equals("floatvalve.consumer.prefetch"))
            .mapToDouble(Metric::value)
            .sum());
  }
}
