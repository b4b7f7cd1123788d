package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ConsumerLatencyTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final FakeConsumeBroker broker = new FakeConsumeBroker();
  private final Consumers consumers =
      new Consumers(broker, event -> {}, new StartupWait(), Timeouts.DEFAULTS);
  private final ConsumerSettings settings = ConsumerSettings.from(Address.queue("q"));

  @AfterEach
  void closeConsumersAndBroker() {
    consumers.closeWithin(null);
    broker.close(Duration.ZERO);
  }

  private static long count(LatencySnapshot latency, String stage) {
    return latency.stage(stage).map(LatencySnapshot.Stage::count).orElse(0L);
  }

  @Test
  void latencyOfEveryStage_isRecordedOnceForEachMessage() {
    Consumer consumer = consumers.open(settings);
    broker.publish(100);
    consumer.handle(delivery -> Settlement.ack());

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> assertThat(count(consumer.latency(), "started-handled")).isEqualTo(100));
    assertThat(consumer.latency().stages())
        .containsOnlyKeys(
            "published-arrived", "arrived-started", "started-handled", "published-handled");
    consumer
        .latency()
        .stages()
        .forEach(
            (name, stage) -> {
              assertThat(stage.count()).as(name).isEqualTo(100);
              assertThat(stage.negative()).as(name).isZero();
            });
  }

  @Test
  void handlingTimeOfAPulledMessage_endsWithItsAck() throws Exception {
    PullConsumer consumer = consumers.openPull(settings);
    broker.publish(1);
    Delivery delivery = consumer.receive(LIMIT).orElseThrow();

    assertThat(count(consumer.latency(), "arrived-started")).isEqualTo(1);
    assertThat(count(consumer.latency(), "started-handled")).isZero();

    delivery.settle(Settlement.ack());

    assertThat(count(consumer.latency(), "started-handled")).isEqualTo(1);
  }

  @Test
  void ageOfTheOldestMessageInAHandler_isMeasured() {
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = consumers.open(settings);
    assertThat(consumer.latency().oldestUnsettled()).isZero();
    broker.publish(1);
    consumer.handle(
        delivery -> {
          release.await();
          return Settlement.ack();
        });

    await()
        .atMost(LIMIT)
        .until(() -> consumer.latency().oldestUnsettled().compareTo(Duration.ofMillis(20)) > 0);
    release.countDown();

    await().atMost(LIMIT).until(() -> consumer.latency().oldestUnsettled().isZero());
  }

  /** The publisher's clock is 5 s ahead of the consumer's clock. */
  @Test
  void timestampInTheFuture_isCountedAsNegativeLatency() {
    broker.publisherClockAheadMillis = 5_000;
    Consumer consumer = consumers.open(settings);
    broker.publish(1);
    consumer.handle(delivery -> Settlement.ack());

    await().atMost(LIMIT).until(() -> broker.acked().size() == 1);
    await().atMost(LIMIT).until(() -> count(consumer.latency(), "started-handled") == 1);
    LatencySnapshot.Stage skewed = consumer.latency().stage("published-handled").orElseThrow();
    assertThat(skewed.negative()).isEqualTo(1);
    assertThat(skewed.count()).isZero();
  }
}
