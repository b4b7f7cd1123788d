package io.floatvalve.monitoring;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpServer;
import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A process for Prometheus to scrape. It works well until a byte arrives on its standard input, and
 * ends with that input.
 */
final class MonitoredApplication {
  private MonitoredApplication() {}

  /**
   * The arguments are the broker, the port for scrapes, a number of orders, their latency in ms,
   * and the management API.
   */
  public static void main(String[] args) throws IOException {
    var messaging = RabbitMessaging.builder().uri(args[0]).managementUri(args[4]).build();
    messaging.declare(RabbitQueue.classic("orders"));
    messaging.consumer("orders").start(delivery -> {});
    var orders = messaging.publisher("orders").open();
    long lateNanos = TimeUnit.MILLISECONDS.toNanos(Long.parseLong(args[3]));
    for (int i = Integer.parseInt(args[2]); i > 0; i--) {
      orders.publishAsync(Message.of(new byte[1]), System.nanoTime() - lateNanos).join();
    }
    serveMetrics(messaging, Integer.parseInt(args[1]));
    if (System.in.read() >= 0) {
      causeProblems(messaging);
      System.in.readAllBytes();
    }
    System.exit(0);
  }

  private static void serveMetrics(Messaging messaging, int port) throws IOException {
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    new FloatvalveMetrics(messaging).bindTo(registry);
    var server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    server.createContext(
        "/metrics",
        exchange -> {
          byte[] body = registry.scrape().getBytes(UTF_8);
          exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4");
          exchange.sendResponseHeaders(200, body.length);
          try (var out = exchange.getResponseBody()) {
            out.write(body);
          }
        });
    server.start();
  }

  private static void causeProblems(RabbitMessaging messaging) {
    for (String queue : List.of("stuck", "bad", "old", "failing", "limited")) {
      messaging.declare(RabbitQueue.classic(queue));
      try (var publisher = messaging.publisher(queue).open()) {
        publisher.publish(new byte[1]);
      }
    }
    messaging.declare(RabbitQueue.classic("late"));
    messaging
        .consumer("late")
        .startNonBlocking(
            delivery ->
                new CompletableFuture<Boolean>().completeOnTimeout(true, 11, TimeUnit.SECONDS));
    try (var late = messaging.publisher("late").open()) {
      for (int i = 0; i < 2_000; i++) {
        var unused = late.publishAsync(new byte[1]);
      }
    }
    messaging.consumer("stuck").startNonBlocking(delivery -> new CompletableFuture<Void>());
    messaging.consumer("bad").deadLetter("dead").start(delivery -> delivery.deadLetter("bad"));
    messaging.consumer("old").start(delivery -> delivery.discard("old"));
    messaging
        .consumer("failing")
        .retryDelays(Duration.ofSeconds(1))
        .start(delivery -> delivery.retry());
    messaging.consumer("limited").rateLimit(RateLimit.messagesPerSecond(5)).start(delivery -> {});
    flood(messaging.publisher("limited"));
    flood(messaging.exchangePublisher("amq.direct", "nowhere", Codec.bytes()));
  }

  private static void flood(PublisherBuilder<byte[]> builder) {
    var publisher =
        builder.rateLimit(RateLimit.messagesPerSecond(6)).timeout(Duration.ofMinutes(10)).open();
    for (int i = 0; i < 1_000; i++) { // more would block, because the send queue is full
      var unused = publisher.publishAsync(new byte[1]);
    }
  }
}
