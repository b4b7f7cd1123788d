package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencySnapshot.Stage;
import io.floatvalve.internal.spi.Address;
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
  private final PublisherSettings settings = PublisherSettings.to(Address.queue("q"));

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ZERO);
  }

  private static long count(LatencySnapshot latency, String stage) {
    return latency.stage(stage).map(Stage::count).orElse(0L);
  }

  @Test
  void eachOutcome_hasItsOwnLatency() throws Exception {
    PublisherEngine publisher = publishers.open(settings);
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    for (int i = 0; i < 4; i++) {
      var unused = publisher.publish(MESSAGE);
    }
    await().atMost(LIMIT).until(() -> channel.messages.size() == 4);
    channel.listener.confirmed(1, false, null);
    channel.listener.nacked(2, false, "caused by the test");
    channel.listener.returned(3, 312, "NO_ROUTE", "", "q");
    channel.listener.confirmed(3, false, null);
    channel.listener.lost(false, "caused by the test");
    publisher.close();
    var unused = publisher.publish(MESSAGE);

    LatencySnapshot latency = publisher.latency();
    assertThat(latency.stages().keySet())
        .containsExactly(
            "queued-sent",
            "sent-confirmed",
            "sent-returned",
            "sent-nacked",
            "sent-unknown",
            "due-confirmed",
            "due-returned",
            "due-nacked",
            "due-unknown",
            "due-notsent");
    latency
        .stages()
        .forEach(
            (name, stage) ->
                assertThat(stage.count()).as(name).isEqualTo(name.equals("queued-sent") ? 4 : 1));
  }

  @Test
  void latency_isMeasuredFromThePlannedSendTime() throws Exception {
    broker.confirmImmediately = true;
    PublisherEngine publisher = publishers.open(settings);
    long fiftyMinutes = TimeUnit.MINUTES.toNanos(50);

    publisher.publish(MESSAGE, System.nanoTime() - fiftyMinutes).get(30, TimeUnit.SECONDS);
    LatencySnapshot first = publisher.latency();
    publisher.publish(MESSAGE, System.nanoTime() + fiftyMinutes).get(30, TimeUnit.SECONDS);
    publisher.publish(MESSAGE).get(30, TimeUnit.SECONDS);

    assertThat(first.stage("due-confirmed").orElseThrow().nanosAt(50))
        .isCloseTo(fiftyMinutes, within(fiftyMinutes / 50));
    assertThat(first.stage("sent-confirmed").orElseThrow().maxNanos())
        .isLessThan(fiftyMinutes / 10);
    Stage rest = publisher.latency().since(first).stage("due-confirmed").orElseThrow();
    assertThat(rest.count()).isEqualTo(2);
    assertThat(rest.negative()).as("negative latencies").isZero();
    assertThat(rest.maxNanos()).isLessThan(fiftyMinutes / 10);
  }

  @Test
  void delayByAFullSendQueue_isPartOfTheLatency() throws Exception {
    PublisherEngine publisher = publishers.open(settings.withMaxInFlight(1).withMaxQueued(1));
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    var unused = publisher.publish(MESSAGE);
    await().atMost(LIMIT).until(() -> channel.messages.size() == 1);
    var queued = publisher.publish(MESSAGE);
    Thread waits = new Thread(() -> publisher.publish(MESSAGE));
    waits.start();
    await().atMost(LIMIT).until(() -> waits.getState() == Thread.State.TIMED_WAITING);
    long began = System.nanoTime();
    await().atMost(LIMIT).until(() -> System.nanoTime() - began > 50_000_000);
    broker.confirmImmediately = true;
    channel.listener.confirmed(1, false, null);
    queued.get(30, TimeUnit.SECONDS);
    waits.join();

    await().atMost(LIMIT).until(() -> count(publisher.latency(), "due-confirmed") == 3);
    assertThat(publisher.latency().stage("due-confirmed").orElseThrow().nanosAt(1))
        .as("the lowest latency, which includes the wait for the first confirm")
        .isGreaterThan(20_000_000);
  }

  @Test
  void ageOfTheOldestMessage_isReported() throws Exception {
    PublisherEngine publisher = publishers.open(settings.withMaxInFlight(1));
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    assertThat(publisher.latency().oldestUnsettled()).isZero();

    var unused = publisher.publish(MESSAGE, System.nanoTime() - 1_000_000_000L);
    await().atMost(LIMIT).until(() -> channel.messages.size() == 1);
    var queued = publisher.publish(MESSAGE, System.nanoTime() - 3_000_000_000L);
    assertThat(publisher.latency().oldestUnsettled()).isGreaterThan(Duration.ofSeconds(3));
    channel.listener.confirmed(1, false, null);
    await().atMost(LIMIT).until(() -> channel.messages.size() == 2);
    channel.listener.confirmed(2, false, null);
    queued.get(30, TimeUnit.SECONDS);

    assertThat(publisher.latency().oldestUnsettled()).isZero();
  }

  /**
   * HdrHistogram throws an exception for values above its maximum. Publishing must succeed
   * nevertheless.
   */
  @Test
  void latencyOfADay_isCountedAsTheMaximum() throws Exception {
    broker.confirmImmediately = true;
    PublisherEngine publisher = publishers.open(settings);
    long day = TimeUnit.DAYS.toNanos(1);

    PublishOutcome outcome =
        publisher.publish(MESSAGE, System.nanoTime() - day).get(30, TimeUnit.SECONDS);

    assertThat(outcome.kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.latency().stage("due-confirmed").orElseThrow().clamped()).isEqualTo(1);
  }

  /**
   * Guards against "coordinated omission". While the publisher waits for one confirm, it cannot
   * send the next messages. The latencies of these messages must include the delay.
   */
  @Test
  void blockedPublisher_recordsTheDelayOfAllMessages() throws Exception {
    PublisherEngine publisher = publishers.open(settings.withMaxInFlight(1));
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
      var outcome = publisher.publish(MESSAGE, due);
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

    Stage due = publisher.latency().stage("due-confirmed").orElseThrow();
    Stage sent = publisher.latency().stage("sent-confirmed").orElseThrow();
    assertThat(due.count()).isEqualTo(messages);
    assertThat(sent.count()).isEqualTo(messages);
    assertThat(due.nanosAt(95)).isGreaterThan(80_000_000);
    assertThat((double) due.nanosAt(95))
        .as("95th percentile of the latency, compared with the measurement of the caller")
        .isLessThanOrEqualTo(response[(int) (messages * 0.95)] * 1.02);
    assertThat(sent.nanosAt(95))
        .as("time from sending to the confirm")
        .isLessThan(due.nanosAt(95) / 2);
  }
}
