package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Latency;
import io.floatvalve.Latency.Stage;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class PublishLatencyTest {
  private static final Message MESSAGE = Message.of(new byte[10]);
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final FakePublishBroker broker = new FakePublishBroker();
  private final Publishers publishers = new Publishers(broker, event -> {});

  private BytesPublisherBuilder builder() {
    return new BytesPublisherBuilder(publishers);
  }

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ZERO);
  }

  private static long count(Latency latency, Stage stage) {
    return latency.histogram(stage).getTotalCount();
  }

  @Test
  void onlyConfirmedMessages_haveAPublishLatency() throws Exception {
    var publisher = builder().open();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    for (int i = 0; i < 4; i++) {
      var unused = publisher.publishAsync(MESSAGE);
    }
    await().atMost(LIMIT).until(() -> channel.messages.size() == 4);
    channel.listener.confirmed(1, false, null);
    channel.listener.nacked(2, false, "caused by the test");
    channel.listener.returned(3, 312, "NO_ROUTE", "", "q");
    channel.listener.confirmed(3, false, null);
    channel.listener.lost(false, "caused by the test");
    publisher.close();
    var unused = publisher.publishAsync(MESSAGE);

    Latency latency = publisher.latency();
    assertThat(count(latency, Stage.SEND_QUEUE)).isEqualTo(4);
    assertThat(count(latency, Stage.CONFIRM)).isEqualTo(1);
    assertThat(count(latency, Stage.PUBLISH)).isEqualTo(1);
  }

  @Test
  void latency_isMeasuredFromThePlannedSendTime() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder().open();
    long fiftyMinutes = TimeUnit.MINUTES.toNanos(50);

    publisher.publishAsync(MESSAGE, System.nanoTime() - fiftyMinutes).get(30, TimeUnit.SECONDS);
    Latency first = publisher.latency();
    publisher.publishAsync(MESSAGE, System.nanoTime() + fiftyMinutes).get(30, TimeUnit.SECONDS);
    publisher.publishAsync(MESSAGE).get(30, TimeUnit.SECONDS);

    assertThat(first.histogram(Stage.PUBLISH).getValueAtPercentile(50))
        .isCloseTo(fiftyMinutes, within(fiftyMinutes / 50));
    assertThat(first.histogram(Stage.CONFIRM).getMaxValue()).isLessThan(fiftyMinutes / 10);
    var rest = publisher.latency().since(first).histogram(Stage.PUBLISH);
    assertThat(rest.getTotalCount()).isEqualTo(2);
    assertThat(rest.getMaxValue()).isLessThan(fiftyMinutes / 10);
  }

  @Test
  void delayByAFullSendQueue_isPartOfTheLatency() throws Exception {
    var publisher = builder().maxInFlight(1).memoryLimit(20).open();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    var unused = publisher.publishAsync(MESSAGE);
    await().atMost(LIMIT).until(() -> channel.messages.size() == 1);
    var queued = publisher.publishAsync(MESSAGE);
    Thread waits = new Thread(() -> publisher.publishAsync(MESSAGE));
    waits.start();
    await().atMost(LIMIT).until(() -> waits.getState() == Thread.State.TIMED_WAITING);
    long began = System.nanoTime();
    await().atMost(LIMIT).until(() -> System.nanoTime() - began > 50_000_000);
    broker.confirmImmediately = true;
    channel.listener.confirmed(1, false, null);
    queued.get(30, TimeUnit.SECONDS);
    waits.join();

    await().atMost(LIMIT).until(() -> count(publisher.latency(), Stage.PUBLISH) == 3);
    assertThat(publisher.latency().histogram(Stage.PUBLISH).getValueAtPercentile(1))
        .as("the lowest latency, which includes the wait for the first confirm")
        .isGreaterThan(20_000_000);
  }

  /**
   * HdrHistogram throws an exception for values above its maximum. Publishing must succeed
   * nevertheless.
   */
  @Test
  void latencyOf60Days_isCountedAsTheMaximum() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder().open();
    long day = TimeUnit.DAYS.toNanos(1);

    PublishOutcome outcome =
        publisher.publishAsync(MESSAGE, System.nanoTime() - 60 * day).get(30, TimeUnit.SECONDS);

    assertThat(outcome.kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.latency().histogram(Stage.PUBLISH).getMaxValue())
        .isCloseTo(30 * day, within(30 * day / 100));
  }

  /**
   * Guards against "coordinated omission". While the publisher waits for one confirm, it cannot
   * send the next messages. The latencies of these messages must include the delay.
   */
  @Test
  void blockedPublisher_recordsTheDelayOfAllMessages() throws Exception {
    var publisher = builder().maxInFlight(1).open();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    int messages = 2_000;
    long period = 1_000_000;
    long[] response = new long[messages];
    broker.confirmImmediately = true;
    long begin = System.nanoTime();
    for (int i = 0; i < messages; i++) {
      long due = begin + i * period;
      while (System.nanoTime() < due) {
        LockSupport.parkNanos(due - System.nanoTime());
      }
      boolean frozen = i == 1_000;
      broker.confirmImmediately = !frozen;
      var outcome = publisher.publishAsync(MESSAGE, due);
      if (frozen) {
        long end = due + 200 * period;
        while (System.nanoTime() < end || channel.messages.size() <= i) {
          LockSupport.parkNanos(1_000_000);
        }
        channel.listener.confirmed(channel.lastSequence, false, null);
      }
      outcome.get(30, TimeUnit.SECONDS);
      response[i] = System.nanoTime() - due;
    }
    Arrays.sort(response);

    var due = publisher.latency().histogram(Stage.PUBLISH);
    var sent = publisher.latency().histogram(Stage.CONFIRM);
    assertThat(due.getTotalCount()).isEqualTo(messages);
    assertThat(sent.getTotalCount()).isEqualTo(messages);
    assertThat(due.getValueAtPercentile(95)).isGreaterThan(80_000_000);
    assertThat((double) due.getValueAtPercentile(95))
        .as("95th percentile of the latency, compared with the measurement of the caller")
        .isLessThanOrEqualTo(response[(int) (messages * 0.95)] * 1.02);
    assertThat(sent.getValueAtPercentile(95))
        .as("time from sending to the confirm")
        .isLessThan(due.getValueAtPercentile(95) / 2);
  }
}
