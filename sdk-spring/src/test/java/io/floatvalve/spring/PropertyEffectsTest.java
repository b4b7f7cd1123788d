package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.test.InMemoryMessaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/**
 * Properties and attributes whose effect shows without a broker. Durations are only checked against
 * a minimum, which a slow machine cannot break.
 */
final class PropertyEffectsTest {
  private final InMemoryMessaging messaging = watch(InMemoryMessaging.create());

  private ApplicationContextRunner application(String... properties) {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                FloatvalveAutoConfiguration.class, FloatvalveActuatorAutoConfiguration.class))
        .withBean(Messaging.class, () -> messaging)
        .withPropertyValues("floatvalve.fail-on-unused-properties=false")
        .withPropertyValues(properties);
  }

  private void publish(int messages) {
    try (var orders = messaging.publisher("orders").open()) {
      orders.publishAll(Collections.nCopies(messages, new byte[1024]));
    }
  }

  private Duration timeToHandle(int messages) {
    long start = System.nanoTime();
    publish(messages);
    eventually().until(() -> count(messaging, "consumer.messages", "acknowledged") == messages);
    return Duration.ofNanos(System.nanoTime() - start);
  }

  static class Blocking {
    final AtomicInteger calls = new AtomicInteger();
    final CountDownLatch mayReturn = new CountDownLatch(1);

    @FloatvalveListener(value = "orders", name = "billing", concurrency = "18")
    void bill(byte[] order) throws InterruptedException {
      calls.incrementAndGet();
      mayReturn.await();
    }
  }

  @ParameterizedTest
  @CsvSource({"defaults.consumer.concurrency=2, 18", "consumers.billing.concurrency=20, 20"})
  void concurrency_isTheNumberOfCallsAtOnce(String property, int calls) {
    application("floatvalve." + property)
        .withBean(Blocking.class)
        .run(
            context -> {
              var listener = context.getBean(Blocking.class);
              try {
                publish(30);
                eventually()
                    .during(Duration.ofMillis(100))
                    .untilAsserted(() -> assertThat(listener.calls).hasValue(calls));
              } finally {
                listener.mayReturn.countDown();
              }
            });
  }

  @Test
  void prefetch_limitsTheUnacknowledgedMessages() {
    application("floatvalve.consumers.orders.prefetch=3")
        .run(
            context -> {
              publish(10);
              var consumer = messaging.consumer("orders").pull();

              for (int i = 0; i < 3; i++) {
                assertThat(consumer.poll(Duration.ofMinutes(1))).isNotNull();
              }
              assertThat(consumer.poll(Duration.ofMillis(200))).isNull();
            });
  }

  /** With the default delays, the fifth attempt would begin after six minutes. */
  @Test
  void retryDelays_separateTheAttempts() {
    application("floatvalve.consumers.orders.retry-delays=1ms,150ms")
        .run(
            context -> {
              messaging
                  .consumer("orders")
                  .start(
                      delivery -> {
                        if (delivery.attempt() < 5) {
                          delivery.retry();
                        }
                      });

              assertThat(timeToHandle(1)).isGreaterThan(Duration.ofMillis(300));
            });
  }

  /** Ten messages of 1 KB take half a second, less the first two, which may not have to wait. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "consumers.orders.rate-limit.messages-per-second=20",
        "consumers.orders.rate-limit.bytes-per-second=20KB",
        "publishers.orders.rate-limit.messages-per-second=20",
        "publishers.orders.rate-limit.bytes-per-second=20KB"
      })
  void rateLimit_spreadsTheMessages(String property) {
    application("floatvalve." + property)
        .run(
            context -> {
              messaging.consumer("orders").start(delivery -> {});

              assertThat(timeToHandle(10)).isGreaterThan(Duration.ofMillis(350));
            });
  }

  @ParameterizedTest
  @ValueSource(strings = {"consumers", "publishers"})
  void rateLimitForAPeriod_spreadsTheMessages(String side) {
    String prefix = "floatvalve." + side + ".orders.rate-limit.";
    application(prefix + "messages=1200", prefix + "per=1m")
        .run(
            context -> {
              messaging.consumer("orders").start(delivery -> {});

              assertThat(timeToHandle(10)).isGreaterThan(Duration.ofMillis(350));
            });
  }

  static class Batches {
    @FloatvalveListener(value = "orders", batchWait = "500ms")
    void bill(List<byte[]> orders) {}
  }

  @Test
  void batchWait_delaysABatchThatIsNotFull() {
    application()
        .withBean(Batches.class)
        .run(context -> assertThat(timeToHandle(1)).isGreaterThan(Duration.ofMillis(450)));
  }

  /** With the default interval, filling the folder would take several minutes. */
  @Test
  void latencyLog_deletesItsOldestFileAtTheMaxSize(@TempDir Path folder) throws IOException {
    application(
            "floatvalve.latency-log.folder=" + folder,
            "floatvalve.latency-log.interval=10ms",
            "floatvalve.latency-log.max-size=10KB")
        .run(
            context -> {
              publish(1);
              Path oldest = eventually().until(() -> filesIn(folder), all -> !all.isEmpty()).get(0);
              eventually()
                  .pollInterval(Duration.ofMillis(10))
                  .until(
                      () -> {
                        publish(1);
                        return Files.notExists(oldest);
                      });
            });

    assertThat(filesIn(folder).stream().mapToLong(each -> each.toFile().length()).sum())
        .isBetween(8_000L, 10_240L);
  }

  private static List<Path> filesIn(Path folder) throws IOException {
    try (var files = Files.list(folder)) {
      return files.sorted().toList();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "health.floatvalve.enabled=false, floatvalveHealthContributor, floatvalveEndpoint",
    "endpoint.floatvalve.access=NONE, floatvalveEndpoint, floatvalveHealthContributor"
  })
  void healthAndEndpoint_canBeSwitchedOffSeparately(String property, String off, String on) {
    application("management.endpoints.web.exposure.include=floatvalve", "management." + property)
        .run(context -> assertThat(context).hasBean(on).doesNotHaveBean(off));
  }
}
