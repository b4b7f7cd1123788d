package io.floatvalve.monitoring;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.metric;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.test.InMemoryMessaging;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class MetricValuesTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final InMemoryMessaging messaging = InMemoryMessaging.create();

  @AfterEach
  void close() {
    messaging.close();
  }

  private static Publisher<byte[]> publish(Messaging with, int count) {
    return publish(with, count, Duration.ZERO);
  }

  private static Publisher<byte[]> publish(Messaging with, int count, Duration late) {
    Publisher<byte[]> publisher = with.publisher("orders").open();
    for (int i = 0; i < count; i++) {
      publisher.publishAsync(Message.of(new byte[1]), System.nanoTime() - late.toNanos()).join();
    }
    return publisher;
  }

  @Test
  void latencies_haveBucketsCountAndSum() {
    publish(messaging, 3, Duration.ofSeconds(100));
    publish(messaging, 1, Duration.ofSeconds(1_000));

    assertThat(
            Stream.of("60", "300", "+Inf")
                .map(bound -> metric(messaging, "publisher.latency.buckets", "publish", bound)))
        .containsExactly(0.0, 3.0, 4.0);
    assertThat(metric(messaging, "publisher.latency.count", "publish")).isEqualTo(4);
    assertThat(metric(messaging, "publisher.latency.sum.seconds", "publish"))
        .isCloseTo(1_300, withinPercentage(3));
  }

  @Test
  void percentilesOfOneName_coverAllItsPublishers() {
    publish(messaging, 9, Duration.ofSeconds(100));
    publish(messaging, 1, Duration.ofSeconds(1_000));
    publish(messaging, 0);

    assertThat(metric(messaging, "publisher.latency.seconds", "publish", "50"))
        .isCloseTo(100, withinPercentage(10));
    assertThat(metric(messaging, "publisher.latency.seconds", "publish", "100"))
        .isCloseTo(1_000, withinPercentage(10));
  }

  @Test
  void closedPublisher_staysInTheCountersOfItsName() {
    var first = publish(messaging, 100);
    var second = publish(messaging, 50);

    first.close();
    first.close();
    assertThat(metric(messaging, "publisher.messages", "confirmed")).isEqualTo(150);
    assertThat(metric(messaging, "publisher.latency.count", "publish")).isEqualTo(150);

    second.close();
    assertThat(messaging.metrics())
        .extracting(Metric::name)
        .containsOnly("floatvalve.health.status");
    messaging.close();
    assertThat(messaging.metrics()).isEmpty();
  }

  @Test
  void closedConsumer_staysInTheCountersOfItsName() {
    var first = messaging.consumer("orders").start(delivery -> {});
    publish(messaging, 10);
    messaging.awaitIdle();
    messaging.consumer("orders").concurrency(3).start(delivery -> {});

    first.close();

    assertThat(metric(messaging, "consumer.messages", "acknowledged")).isEqualTo(10);
    assertThat(metric(messaging, "consumer.handlers.limit")).isEqualTo(3);
  }

  @Test
  void discardedMessages_areNoDeadLetters() {
    messaging.consumer("orders").start(delivery -> delivery.discard("old"));
    publish(messaging, 3);

    eventually().atMost(LIMIT).until(() -> metric(messaging, "consumer.messages") == 3);
    assertThat(metric(messaging, "consumer.messages", "dead_lettered")).isZero();
    assertThat(metric(messaging, "consumer.messages", "discarded")).isEqualTo(3);
  }

  @Test
  void rateLimitedConsumer_countsItsWait() {
    publish(messaging, 500);
    long start = System.nanoTime();
    messaging.consumer("orders").rateLimit(RateLimit.messagesPerSecond(10)).start(delivery -> {});

    eventually()
        .atMost(LIMIT)
        .until(() -> metric(messaging, "consumer.rate.limited.seconds") > 0.3);
    assertThat(metric(messaging, "consumer.rate.limited.seconds"))
        .as("the wait of 16 handlers counts once")
        .isLessThan(2 * (System.nanoTime() - start) / 1e9);
  }

  @Test
  void registry_countsEachMessagingOnce_alsoAfterOneCloses() {
    var registry = new SimpleMeterRegistry();
    var other = InMemoryMessaging.create();
    publish(messaging, 10);
    publish(other, 5);
    try (var first = new FloatvalveMetrics(messaging);
        var again = new FloatvalveMetrics(messaging);
        var second = new FloatvalveMetrics(other)) {
      Stream.of(first, again, second).forEach(each -> each.bindTo(registry));
      FunctionCounter confirmed =
          registry
              .get("floatvalve.publisher.messages")
              .tag("outcome", "confirmed")
              .functionCounter();
      assertThat(confirmed.count()).isEqualTo(15);

      other.close();
      publish(messaging, 1);
      eventually().atMost(LIMIT).untilAsserted(() -> assertThat(confirmed.count()).isEqualTo(16));
    }
  }

  @Test
  void health_hasItsStatus_andEachFindingByCode() {
    assertThat(
            Stream.of("up", "degraded", "down")
                .map(each -> metric(messaging, "health.status", each)))
        .containsExactly(1.0, 0.0, 0.0);

    var publisher = messaging.publisher("orders").rateLimit(RateLimit.messagesPerSecond(5)).open();
    publisher.publishAll(Collections.nCopies(10, new byte[1]));
    eventually().atMost(LIMIT).until(() -> metric(messaging, "health.status", "degraded") == 1);

    assertThat(metric(messaging, "health.status", "up")).isZero();
    assertThat(messaging.metrics())
        .contains(
            new Metric(
                "floatvalve.health.finding",
                Metric.Type.GAUGE,
                Map.of("code", "rate-limit-near", "source", "publisher 'orders'"),
                1));
    publisher.close();
    assertThat(messaging.metrics()).noneMatch(each -> each.tags().containsKey("code"));
  }
}
