package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Latency;
import io.floatvalve.Latency.Stage;
import io.floatvalve.LatencyLog;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ConsumerLatencyTest extends ConsumerFixture {
  private static long count(Latency latency, Stage stage) {
    return latency.histogram(stage).getTotalCount();
  }

  @Test
  void latencyOfEveryStage_isRecordedOnceForEachMessage() {
    broker.publish(100);
    MessageConsumer consumer = consumer().start(delivery -> {});

    awaitAcked(100);
    Set<Stage> measured = Set.of(Stage.TRANSIT, Stage.PREFETCH, Stage.HANDLER, Stage.END_TO_END);
    for (Stage stage : Stage.values()) {
      await()
          .atMost(LIMIT)
          .untilAsserted(
              () ->
                  assertThat(count(consumer.latency(), stage))
                      .as("%s", stage)
                      .isEqualTo(measured.contains(stage) ? 100 : 0));
    }
  }

  @Test
  void messageThatWasPublishedDaysAgo_hasThatLatency() throws Exception {
    Duration age = Duration.ofDays(3);
    broker.publisherClockAheadMillis = -age.toMillis();
    PullConsumer<byte[]> consumer = consumer().pull();
    broker.publish(1);
    next(consumer).ack();

    for (Stage stage : Set.of(Stage.TRANSIT, Stage.END_TO_END)) {
      assertThat(consumer.latency().histogram(stage).getMaxValue())
          .isCloseTo(age.toNanos(), withinPercentage(1));
    }
  }

  @Test
  void handlingTimeOfAPulledMessage_endsWithItsAck() throws Exception {
    PullConsumer<byte[]> consumer = consumer().pull();
    broker.publish(1);
    Delivery<byte[]> delivery = next(consumer);

    assertThat(count(consumer.latency(), Stage.PREFETCH)).isEqualTo(1);
    assertThat(count(consumer.latency(), Stage.HANDLER)).isZero();

    delivery.ack();

    assertThat(count(consumer.latency(), Stage.HANDLER)).isEqualTo(1);
  }

  @Test
  void endToEndOfAPulledMessage_endsWithItsLastAttempt() throws Exception {
    PullConsumer<byte[]> consumer = consumer().ordered().pull();
    broker.publish(1);
    next(consumer).retryAfter(Duration.ZERO);
    Delivery<byte[]> second = next(consumer);
    assertThat(count(consumer.latency(), Stage.END_TO_END)).isZero();

    second.discard("not needed");

    assertThat(count(consumer.latency(), Stage.END_TO_END)).isOne();
    assertThat(count(consumer.latency(), Stage.PREFETCH)).isOne();
  }

  @Test
  void logOfDeadLetteredBatches_hasEachMessageOnceAndEachFailedCall(@TempDir Path folder)
      throws Exception {
    broker.refusesRetries = true; // so they come back from memory
    AtomicBoolean down = new AtomicBoolean(true);
    MessageConsumer consumer =
        consumer()
            .backOffOn(ConnectException.class)
            .deadLetter("dead")
            .maxAttempts(2)
            .retryDelays(Duration.ofMillis(1))
            .startBatch(
                5,
                Duration.ofMillis(10),
                batch -> {
                  if (down.getAndSet(false)) {
                    throw new ConnectException();
                  }
                  batch.forEach(Delivery::retry);
                });
    try (LatencyLog log = LatencyLog.open(folder, Duration.ofHours(1))) {
      log.add("c", consumer::latency);
      broker.publish(5);
      await().atMost(LIMIT).until(() -> count(consumer.latency(), Stage.END_TO_END) == 5);
    }

    Map<String, Long> counts = countsByTag(folder);
    assertThat(counts).containsKey("c.outage_failures");
    long calls = 10 + counts.get("c.outage_failures");
    assertThat(counts)
        .containsAllEntriesOf(
            Map.of(
                "c.prefetch",
                5L,
                "c.handler",
                calls,
                "c.failed_calls",
                calls,
                "c.retried_messages",
                5L));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void log_tellsUndecodableMessagesFromOtherFailures(boolean batches, @TempDir Path folder)
      throws Exception {
    AtomicInteger decoded = new AtomicInteger();
    Codec<String> failsTwice =
        new Codec<>() {
          @Override
          public Message encode(String value) {
            throw new UnsupportedOperationException();
          }

          @Override
          public String decode(Message message) throws IOException {
            if (decoded.incrementAndGet() <= 2) {
              throw new IOException("no JSON");
            }
            return "order";
          }
        };
    var builder = messaging.consumer("orders", failsTwice).deadLetter("dead").maxAttempts(1);
    MessageConsumer consumer =
        batches
            ? builder.startBatch(5, Duration.ofMillis(10), batch -> batch.forEach(Delivery::retry))
            : builder.start(Delivery::retry);
    try (LatencyLog log = LatencyLog.open(folder, Duration.ofHours(1))) {
      log.add("c", consumer::latency);
      broker.publish(5);
      await().atMost(LIMIT).until(() -> count(consumer.latency(), Stage.HANDLER) == 5);
    }

    assertThat(countsByTag(folder))
        .containsEntry("c.failed_calls", 5L)
        .containsEntry("c.decoding_failures", 2L);
  }

  private static Map<String, Long> countsByTag(Path folder) throws IOException {
    Map<String, Long> counts = new HashMap<>();
    try (HistogramLogReader reader = new HistogramLogReader(folder.toFile().listFiles()[0])) {
      while (reader.nextIntervalHistogram() instanceof Histogram each) {
        counts.put(each.getTag(), each.getTotalCount());
      }
    }
    return counts;
  }

  @Test
  void ageOfTheOldestMessageInAHandler_isMeasured() {
    CountDownLatch release = new CountDownLatch(1);
    consumer().start(delivery -> release.await());
    assertThat(metric("oldest.unacknowledged.seconds")).isZero();
    broker.publish(1);

    await().atMost(LIMIT).until(() -> metric("oldest.unacknowledged.seconds") > 0.02);
    release.countDown();

    await().atMost(LIMIT).until(() -> metric("oldest.unacknowledged.seconds") == 0);
  }

  /** The publisher's clock is 5 s ahead of the consumer's clock. */
  @Test
  void timestampInTheFuture_isNotRecordedAsALatency() {
    broker.publisherClockAheadMillis = 5_000;
    broker.publish(1);
    MessageConsumer consumer = consumer().start(delivery -> {});

    await().atMost(LIMIT).until(() -> broker.acked().size() == 1);
    await().atMost(LIMIT).until(() -> count(consumer.latency(), Stage.HANDLER) == 1);
    assertThat(count(consumer.latency(), Stage.TRANSIT)).isZero();
    assertThat(count(consumer.latency(), Stage.END_TO_END)).isZero();
  }
}
