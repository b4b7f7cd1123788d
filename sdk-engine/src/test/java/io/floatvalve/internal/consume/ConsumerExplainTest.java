package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Health.Finding;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.health.rules.BrokerStatisticsBuilder;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Timeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Tests of {@code explain}, and of the events about stalled consumers. */
@Execution(ExecutionMode.CONCURRENT)
final class ConsumerExplainTest extends ConsumerFixture {
  private static final Duration STALL = Duration.ofMillis(300);

  @BeforeEach
  void shortenTheStallWarning() {
    restartWith(Timeouts.DEFAULTS.withStallWarning(STALL));
  }

  private List<Event> stalls() {
    return events(Event.Type.STALLED);
  }

  private long connections() {
    return events(Event.Type.CONNECTED).size();
  }

  @Test
  void eachStall_isReportedOnce() {
    Queue<CompletableFuture<@Nullable Void>> incompleteFutures = new ConcurrentLinkedQueue<>();
    consumer()
        .startNonBlocking(
            delivery -> {
              CompletableFuture<@Nullable Void> stage = new CompletableFuture<>();
              incompleteFutures.add(stage);
              return stage;
            });
    broker.publish(1);
    await().atMost(LIMIT).until(() -> stalls().size() == 1);

    // Receiving another message ends the stall.
    broker.publish(1);
    await().atMost(LIMIT).until(() -> stalls().size() == 2);

    assertThat(stalls().get(0).text()).contains("orders", "1 of 16 are busy");
    incompleteFutures.forEach(each -> each.complete(null));
    await().atMost(LIMIT).until(() -> messages("acknowledged") == 2);
    assertThat(stalls()).hasSize(2);
  }

  @Test
  void frequentChannelLoss_isReported_evenAfterReconnecting() {
    consumer().start(delivery -> {});
    for (int i = 1; i <= 4; i++) {
      int opened = i;
      await().atMost(LIMIT).until(() -> connections() == opened);
      broker.channel().loseConnection();
    }
    await().atMost(LIMIT).until(() -> connections() == 5);

    assertThat(messaging.explain()).contains("NOT CONNECTED");
    assertThat(findings()).isNotEmpty();
  }

  @Test
  void idleAndPausedConsumers_areNotReportedAsStalled() {
    consumer().start(delivery -> {});
    broker.publish(3);
    awaitAcked(3);
    Queue<Event> reported = new ConcurrentLinkedQueue<>();
    FakeConsumeBroker pausedBroker = new FakeConsumeBroker();
    FakeConsumeBroker stalledBroker = new FakeConsumeBroker();
    try (Messaging paused = reportingStalls(pausedBroker, STALL, reported);
        Messaging stalled = reportingStalls(stalledBroker, Duration.ofSeconds(2), reported)) {
      assertThat(paused.consumer("paused").start(delivery -> {}).pause(LIMIT)).isTrue();
      pausedBroker.publish(3);

      // When this stall is reported, the shorter warning time of the others has long passed.
      stalled.consumer("stuck").startNonBlocking(delivery -> new CompletableFuture<>());
      stalledBroker.publish(1);
      await().atMost(LIMIT).until(() -> !reported.isEmpty());

      await().atMost(LIMIT).until(() -> messaging.explain().contains(": idle"));
      assertThat(findings()).isEmpty();
      assertThat(stalls()).isEmpty();
      assertThat(paused.explain()).contains(": paused");
      assertThat(reported)
          .singleElement()
          .satisfies(event -> assertThat(event.source()).contains("stuck"));
    }
  }

  private static Messaging reportingStalls(
      FakeConsumeBroker broker, Duration after, Queue<Event> stalls) {
    return new SimulatedMessaging(
        broker,
        MessagingSettings.DEFAULTS
            .withCloseTimeout(Duration.ZERO)
            .withTimeouts(Timeouts.DEFAULTS.withStallWarning(after))
            .plusListener(
                event -> {
                  if (event.type() == Event.Type.STALLED) {
                    stalls.add(event);
                  }
                }));
  }

  @Test
  void messageThatIsNeverAcknowledged_isReportedWithItsKey() {
    consumer()
        .orderedBy(Message::key)
        .startNonBlocking(
            delivery ->
                id(delivery) == 50
                    ? new CompletableFuture<>()
                    : CompletableFuture.completedFuture(null));
    broker.publish(100, 10, id -> "key-" + id);

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> {
              assertThat(findings()).extracting(Finding::code).contains("not-acknowledged");
              assertThat(messaging.explain()).contains("key-50");
            });
  }

  @Test
  void pullConsumerWithoutAcknowledgements_isReported() throws Exception {
    PullConsumer<byte[]> consumer = consumer().prefetch(2).pull();
    broker.publish(5);
    for (int i = 0; i < 2; i++) {
      assertThat(consumer.poll(LIMIT)).isNotNull();
    }

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              assertThat(consumer.poll(Duration.ZERO)).isNull();
              return !findings().isEmpty();
            });

    Finding first = findings().get(0);
    assertThat(first.code()).isEqualTo("unacknowledged-limit");
    assertThat(first.problem()).contains("at most 2");
  }

  private Finding awaitFinding(String code) {
    AtomicReference<@Nullable Finding> found = new AtomicReference<>();
    await()
        .atMost(Duration.ofSeconds(15))
        .untilAsserted(
            () -> {
              List<Finding> all = findings();
              assertThat(all).extracting(Finding::code).contains(code);
              all.stream().filter(each -> each.code().equals(code)).forEach(found::set);
            });
    return Objects.requireNonNull(found.get());
  }

  @Test
  void executorThatWasShutDown_isReported() {
    ExecutorService executor = Executors.newFixedThreadPool(2);
    consumer().executor(executor).start(delivery -> {});
    broker.publish(3);
    await().atMost(LIMIT).until(() -> messages("acknowledged") == 3);

    executor.shutdown();
    broker.publish(3);

    awaitFinding("handlers-not-started");
    assertThat(messaging.explain()).contains("RejectedExecutionException");
  }

  @Test
  void executorThatDropsTasks_isReported() {
    consumer().executor(task -> {}).start(delivery -> {});

    broker.publish(3);

    assertThat(awaitFinding("handlers-not-started").advice()).contains("drops");
  }

  @Test
  void failingHandlers_areReported_untilOneSucceeds() {
    AtomicBoolean repaired = new AtomicBoolean();
    consumer()
        .retryDelays(Duration.ofSeconds(30))
        .start(
            delivery -> {
              if (!repaired.get()) {
                throw new UncheckedIOException(new IOException("no database"));
              }
            });
    broker.publish(4);

    Finding failing = awaitFinding("handlers-failing");

    assertThat(failing.problem()).contains("4 attempts");
    assertThat(failing.advice()).doesNotContain("Outages");
    assertThat(messaging.explain()).contains("UncheckedIOException");
    repaired.set(true);
    broker.publish(1);
    await().atMost(LIMIT).until(() -> findings().isEmpty());
  }

  @Test
  void failingHandlers_nameThePredicateForTheLastError() {
    var cause =
        new AtomicReference<Exception>(new SQLException("", "08001", new ConnectException()));
    consumer()
        .retryDelays(Duration.ofSeconds(30))
        .start(
            delivery -> {
              throw new IllegalStateException(cause.get());
            });
    broker.publish(4);
    assertThat(awaitFinding("handlers-failing").advice()).contains("backOffOn(Outages.database())");

    cause.set(new ConnectException());
    broker.publish(1);

    await()
        .atMost(LIMIT)
        .until(() -> awaitFinding("handlers-failing").advice().contains("Outages.network()"));
  }

  @Test
  void keyFunctionThatAlwaysThrows_isReported() {
    consumer()
        .retryDelays(Duration.ofSeconds(30))
        .orderedBy(
            message -> {
              throw new IllegalStateException("no key");
            })
        .start(delivery -> {});

    broker.publish(4);

    assertThat(awaitFinding("handlers-failing").problem()).contains("orderedBy");
  }

  @Test
  void failedMessageThatDelaysOthers_isReported() {

    consumer().ordered().retryDelays(Duration.ofMinutes(5)).start(delivery -> delivery.retry());

    broker.publish(4);

    Finding waiting = awaitFinding("waiting-for-retry");
    assertThat(waiting.problem()).contains("waiting for a retry");
    assertThat(findings()).hasSize(1);
  }

  @Test
  void explanation_usesBrokerStatistics() {
    messaging.readStatisticsFrom(
        (addresses, group, name) -> {
          assertThat(addresses).containsExactly(Address.topic("orders"));
          return Optional.of(
              new BrokerStatisticsBuilder("the test", Duration.ZERO)
                  .withDraining(4, 9, "c7")
                  .build());
        });
    consumer().start(delivery -> {});

    assertThat(findings())
        .singleElement()
        .satisfies(finding -> assertThat(finding.code()).isEqualTo("keys-draining"))
        .satisfies(finding -> assertThat(finding.problem()).contains("consumer c7"));
  }

  @Test
  void firstMessageAfterAQuietTime_isNoStall() {
    consumer().executor(task -> {}).name("quiet").start(delivery -> {});
    await().atMost(LIMIT).until(() -> messaging.explain().matches("(?s).*open for [3-9]\\S* s.*"));

    broker.publish(1);
    await().atMost(LIMIT).until(() -> metric("waiting") == 1);

    assertThat(findings()).extracting(Finding::code).doesNotContain("stalled-for-unknown-reason");
    assertThat(messaging.explain()).doesNotContain("STALLED");
    await().atMost(LIMIT).until(() -> messaging.explain().contains("STALLED"));
  }

  @Test
  void failedCalls_neverCountAsMoreThanAllHandlers() {
    consumer().concurrency(1).deadLetter("dead").start(delivery -> delivery.deadLetter("bad"));

    double most = 0;
    for (int i = 0; i < 500; i++) {
      broker.publish(40);
      most = Math.max(most, metric("handlers.busy"));
    }

    assertThat(most).isLessThanOrEqualTo(1);
  }
}
