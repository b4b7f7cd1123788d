package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.internal.spi.start.StartupWait;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests of {@code explain}, and of the events about stalled publishers. */
@Timeout(60)
final class PublisherExplainTest {
  private static final Message MESSAGE = Message.of(new byte[10]);
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final FakePublishBroker broker = new FakePublishBroker();
  private final Queue<Event> events = new ConcurrentLinkedQueue<>();
  private final Publishers publishers =
      new Publishers(
          broker,
          events::add,
          new StartupWait(),
          Timeouts.DEFAULTS.withStallWarning(Duration.ofMillis(300)),
          new HeapBudget());

  private BytesPublisherBuilder builder() {
    return new BytesPublisherBuilder(publishers);
  }

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ZERO);
  }

  private List<Event> stalls() {
    return events.stream().filter(event -> event.type() == Event.Type.STALLED).toList();
  }

  private static void publishMessages(PublisherEngine publisher, int count) {
    for (int i = 0; i < count; i++) {
      var unused = publisher.publish(MESSAGE);
    }
  }

  @Test
  void eachStall_isReportedOnce() throws Exception {
    PublisherEngine publisher = builder().openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    publishMessages(publisher, 3);
    await().atMost(LIMIT).until(() -> stalls().size() == 1);

    channel.listener.confirmed(1, false, null);
    await().atMost(LIMIT).until(() -> stalls().size() == 2);
    channel.listener.confirmed(3, true, null);
    await().atMost(LIMIT).until(() -> publisher.explain().state() != FlowState.STALLED);

    assertThat(stalls()).hasSize(2);
    assertThat(stalls().get(0).text()).contains("Publisher 'q'", "unconfirmed     3 messages");
  }

  @Test
  void idlePublisher_isHealthy() throws Exception {
    PublisherEngine idle = builder().openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    PublisherEngine stalled = builder().openEngine();
    publishMessages(stalled, 1);

    await().atMost(LIMIT).until(() -> !stalls().isEmpty());

    assertThat(stalls()).singleElement().satisfies(e -> assertThat(channel.messages).isEmpty());
    assertThat(idle.explain().findings()).isEmpty();
    assertThat(idle.explain().state()).isEqualTo(FlowState.IDLE);
    assertThat(publishers.explain()).hasSize(2);
  }

  @Test
  void missingConfirms_areReported() throws Exception {
    PublisherEngine silent = builder().openEngine();
    broker.nextChannel();
    PublisherEngine waiting = builder().openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    publishMessages(silent, 3);
    publishMessages(waiting, 15);
    await().atMost(LIMIT).until(() -> channel.messages.size() == 15);
    for (int i = 2; i <= 15; i++) {
      channel.listener.confirmed(i, false, null);
    }

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(silent.explain().findings())
                    .first()
                    .returns("broker-silent", Finding::code));
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(waiting.explain().findings())
                    .first()
                    .returns("one-confirm-missing", Finding::code));
  }

  @Test
  void rateLimitReportedByTheBroker_isExplained() throws Exception {
    PublisherEngine publisher = builder().openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    publishMessages(publisher, 1);
    await().atMost(LIMIT).until(() -> channel.messages.size() == 1);

    channel.listener.nacked(1, false, "denied for too many requests");

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(publisher.explain().findings())
                    .first()
                    .returns("publishing-throttled", Finding::code)
                    .asString()
                    .contains("denied for too many requests"));
  }

  @Test
  void nearlyReachedRateLimit_isReported() throws Exception {
    PublisherEngine publisher = builder().rateLimit(RateLimit.messagesPerSecond(50)).openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    channel.onSent = sequence -> channel.listener.confirmed(sequence, false, null);
    // Publishes for four seconds, so that a short pause of this process does not matter.
    publishMessages(publisher, 200);

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(publisher.explain().findings())
                    .anyMatch(each -> each.code().equals("rate-limit-near")));
  }

  @Test
  void blockedConnection_isReportedWithItsReason() throws Exception {
    PublisherEngine publisher = builder().openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();

    channel.listener.blocked("low on memory");

    assertThat(publisher.explain().findings())
        .singleElement()
        .returns("connection-blocked", Finding::code)
        .satisfies(found -> assertThat(found.what()).endsWith("low on memory"));
  }

  @Test
  void firstMessageAfterAQuietTime_isNoStall() {
    PublisherEngine quiet = builder().openEngine();
    PublisherEngine silent = builder().openEngine();
    publishMessages(silent, 1);
    await().atMost(LIMIT).until(() -> !silent.explain().findings().isEmpty());

    publishMessages(quiet, 1);

    assertThat(quiet.explain().findings()).isEmpty();
  }
}
