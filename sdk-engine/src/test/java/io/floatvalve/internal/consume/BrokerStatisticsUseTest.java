package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.rules.BrokerStatisticsBuilder;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** When the broker's statistics are read, and which metrics they give. */
final class BrokerStatisticsUseTest extends ConsumerFixture {
  private final AtomicInteger readings = new AtomicInteger();

  private void setTheApi() {
    messaging.readStatisticsFrom(
        (addresses, group, name) -> {
          readings.incrementAndGet();
          long backlog = addresses.get(0).name().equals("dead") ? 3 : 70;
          return Optional.of(
              new BrokerStatisticsBuilder("the test", Duration.ZERO)
                  .withBacklog(backlog, 0)
                  .build());
        });
  }

  @Test
  void stallAndUnreadRegistry_causeNoRequest() {
    restartWith(Timeouts.DEFAULTS.withStallWarning(Duration.ofMillis(100)));
    setTheApi();
    consumer().deadLetter("dead").startNonBlocking(delivery -> new CompletableFuture<>());
    broker.publish(1);
    var registry = new SimpleMeterRegistry();
    try (var binder = new FloatvalveMetrics(messaging)) {
      await().atMost(LIMIT).until(() -> !events(Event.Type.STALLED).isEmpty());
      binder.bindTo(registry);
      assertThat(readings).hasValue(0);

      assertThat(registry.get("floatvalve.consumer.backlog").gauge().value()).isEqualTo(70);
    }
  }

  @Test
  void consumersOfOneQueue_countItsMessagesOnce() {
    setTheApi();
    consumer().deadLetter("dead").start(delivery -> {});
    consumer().deadLetter("dead").start(delivery -> {});

    assertThat(metric("backlog")).isEqualTo(70);
    assertThat(metric("dead.letters")).isEqualTo(3);
  }

  @Test
  void unreadableApi_givesNaN_notZero() {
    messaging.readStatisticsFrom(
        (addresses, group, name) -> Optional.of(BrokerStatistics.unavailable("status 401")));
    consumer().deadLetter("dead").start(delivery -> {});

    assertThat(metric("backlog")).isNaN();
    assertThat(metric("dead.letters")).isNaN();
  }
}
