package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.DeliveryFinding;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.internal.spi.Timeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests of {@code explain}, and of the events about stalled consumers. */
@Timeout(60)
final class ConsumerExplainTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final FakeConsumeBroker broker = new FakeConsumeBroker();
  private final Queue<Event> events = new ConcurrentLinkedQueue<>();
  private final Consumers consumers =
      new Consumers(broker, events::add, new StartupWait(), Timeouts.DEFAULTS);
  private final ConsumerSettings settings =
      ConsumerSettings.from(Address.topic("t"))
          .withCloseTimeout(Duration.ZERO)
          .withStallWarning(Duration.ofMillis(300));

  @AfterEach
  void closeConsumersAndBroker() {
    consumers.closeWithin(null);
    broker.close(Duration.ZERO);
  }

  private List<Event> stalls() {
    return events.stream().filter(event -> event.type() == Event.Type.STALLED).toList();
  }

  private long connections() {
    return events.stream().filter(event -> event.type() == Event.Type.CONNECTED).count();
  }

  @Test
  @Tag("slow")
  void eachStall_isReportedOnce() {
    Queue<CompletableFuture<Settlement>> incompleteFutures = new ConcurrentLinkedQueue<>();
    Consumer consumer = consumers.open(settings);
    consumer.handleAsync(
        delivery -> {
          CompletableFuture<Settlement> stage = new CompletableFuture<>();
          incompleteFutures.add(stage);
          return stage;
        });
    broker.publish(1);
    await().atMost(LIMIT).until(() -> stalls().size() == 1);

    // Receiving another message ends the stall.
    broker.publish(1);
    await().atMost(LIMIT).until(() -> stalls().size() == 2);

    assertThat(stalls().get(0).text()).contains("t", "1 of 16 are busy");
    incompleteFutures.forEach(each -> each.complete(Settlement.ack()));
    await().atMost(LIMIT).until(() -> consumer.status().acknowledged() == 2);
    assertThat(stalls()).hasSize(2);
  }

  @Test
  void frequentChannelLoss_isReported_evenAfterReconnecting() {
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.ack());
    for (int i = 1; i <= 4; i++) {
      int opened = i;
      await().atMost(LIMIT).until(() -> connections() == opened);
      broker.channel().loseConnection();
    }
    await().atMost(LIMIT).until(() -> connections() == 5);

    assertThat(consumer.explain().state()).isEqualTo(Explanation.State.DISCONNECTED);
    assertThat(consumer.explain().findings()).isNotEmpty();
  }

  @Test
  void idleAndPausedConsumers_areNotReportedAsStalled() throws Exception {
    FakeConsumeBroker idleBroker = new FakeConsumeBroker();
    Queue<Event> reported = new ConcurrentLinkedQueue<>();
    Consumers idleConsumers =
        new Consumers(idleBroker, reported::add, new StartupWait(), Timeouts.DEFAULTS);
    Consumer idle = idleConsumers.open(settings);
    idle.handle(delivery -> Settlement.ack());
    idleBroker.publish(3);
    await().atMost(LIMIT).until(() -> idle.status().acknowledged() == 3);
    PullConsumer withoutWarning = consumers.openPull(settings.withStallWarning(Duration.ZERO));
    broker.publish(1);
    assertThat(withoutWarning.receive(LIMIT)).isPresent();
    FakeConsumeBroker pausedBroker = new FakeConsumeBroker();
    Consumers pausedConsumers =
        new Consumers(pausedBroker, reported::add, new StartupWait(), Timeouts.DEFAULTS);
    Consumer paused = pausedConsumers.open(settings);
    paused.handle(delivery -> Settlement.ack());
    paused.pause();
    pausedBroker.publish(3);

    FakeConsumeBroker stalledBroker = new FakeConsumeBroker();
    Consumers stalledConsumers =
        new Consumers(stalledBroker, reported::add, new StartupWait(), Timeouts.DEFAULTS);
    Consumer stalled = stalledConsumers.open(settings.withStallWarning(Duration.ofSeconds(2)));
    stalled.handleAsync(delivery -> new CompletableFuture<>());
    stalledBroker.publish(1);
    await()
        .atMost(LIMIT)
        .until(
            () ->
                reported.stream().filter(event -> event.type() == Event.Type.STALLED).count() == 1);

    await().atMost(LIMIT).until(() -> idle.explain().state() == Explanation.State.IDLE);
    assertThat(idle.explain().findings()).isEmpty();
    assertThat(paused.explain().state()).isEqualTo(Explanation.State.WAITING);
    assertThat(stalls()).isEmpty();
    idleConsumers.closeWithin(null);
    pausedConsumers.closeWithin(null);
    stalledConsumers.closeWithin(null);
  }

  @Test
  void messageThatIsNeverAcknowledged_isReportedWithItsKey() {
    Consumer consumer = consumers.open(settings.withOrdering(Ordering.BY_KEY));
    consumer.handleAsync(
        delivery ->
            delivery.unwrap(Integer.class) == 50
                ? new CompletableFuture<>()
                : CompletableFuture.completedFuture(Settlement.ack()));
    broker.publish(100, 10, id -> "key-" + id);

    await().atMost(LIMIT).until(() -> !consumer.explain().findings().isEmpty());

    Explanation explained = consumer.explain();
    assertThat(explained.findings()).extracting(Finding::code).contains("not-acknowledged");
    assertThat(explained.text()).contains("key-50");
  }

  @Test
  void pullConsumerWithoutAcknowledgements_isReported() throws Exception {
    PullConsumer consumer = consumers.openPull(settings.withMaxUnsettled(2));
    broker.publish(5);
    for (int i = 0; i < 2; i++) {
      assertThat(consumer.receive(LIMIT)).isPresent();
    }

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              assertThat(consumer.receive(Duration.ZERO)).isEmpty();
              return !consumer.explain().isHealthy();
            });

    assertThat(consumer.explain().findings().get(0))
        .isInstanceOfSatisfying(
            DeliveryFinding.UnacknowledgedLimit.class,
            finding -> assertThat(finding.limit()).isEqualTo(2));
  }

  private Finding awaitFinding(Consumer consumer, String code) {
    AtomicReference<@Nullable Finding> found = new AtomicReference<>();
    await()
        .atMost(Duration.ofSeconds(15))
        .untilAsserted(
            () -> {
              List<Finding> all = consumer.explain().findings();
              assertThat(all).extracting(Finding::code).contains(code);
              all.stream().filter(each -> each.code().equals(code)).forEach(found::set);
            });
    return Objects.requireNonNull(found.get());
  }

  @Test
  void executorThatWasShutDown_isReported() {
    ExecutorService executor = Executors.newFixedThreadPool(2);
    Consumer consumer = consumers.open(settings.withExecutor(executor));
    consumer.handle(delivery -> Settlement.ack());
    broker.publish(3);
    await().atMost(LIMIT).until(() -> consumer.status().acknowledged() == 3);

    executor.shutdown();
    broker.publish(3);

    assertThat(awaitFinding(consumer, "handlers-not-started").evidence())
        .anyMatch(line -> line.contains("RejectedExecutionException"));
  }

  @Test
  void executorThatDropsTasks_isReported() {
    Consumer consumer = consumers.open(settings.withExecutor(task -> {}));
    consumer.handle(delivery -> Settlement.ack());

    broker.publish(3);

    assertThat(awaitFinding(consumer, "handlers-not-started").remedy()).contains("drops");
  }

  @Test
  void failingHandlers_areReported_untilOneSucceeds() {
    AtomicBoolean repaired = new AtomicBoolean();
    Consumer consumer = consumers.open(settings.withRetryDelays(List.of(Duration.ofSeconds(30))));
    consumer.handle(
        delivery -> {
          if (!repaired.get()) {
            throw new UncheckedIOException(new IOException("no database"));
          }
          return Settlement.ack();
        });
    broker.publish(4);

    Finding failing = awaitFinding(consumer, "handlers-failing");

    assertThat(failing.what()).contains("4 attempts");
    assertThat(failing.evidence()).anyMatch(line -> line.contains("UncheckedIOException"));
    repaired.set(true);
    broker.publish(1);
    await().atMost(LIMIT).until(() -> consumer.explain().findings().isEmpty());
  }

  @Test
  void keyFunctionThatAlwaysThrows_isReported() {
    Consumer consumer =
        consumers.open(
            settings
                .withOrdering(Ordering.BY_KEY)
                .withRetryDelays(List.of(Duration.ofSeconds(30)))
                .withKeyOf(
                    message -> {
                      throw new IllegalStateException("no key");
                    }));
    consumer.handle(delivery -> Settlement.ack());

    broker.publish(4);

    assertThat(awaitFinding(consumer, "handlers-failing").what()).contains("orderedBy");
  }

  @Test
  void failedMessageThatDelaysOthers_isReported() {
    Consumer consumer =
        consumers.open(
            settings.withOrdering(Ordering.TOTAL).withRetryDelays(List.of(Duration.ofMinutes(5))));
    consumer.handle(delivery -> Settlement.retry());

    broker.publish(4);

    Finding waiting = awaitFinding(consumer, "waiting-for-retry");
    assertThat(waiting.what()).contains("waiting for a retry");
    assertThat(consumer.explain().findings()).hasSize(1);
  }

  @Test
  void explanation_usesBrokerStatistics() {
    consumers.setStatisticsReader(
        (addresses, group, name) -> {
          assertThat(addresses).containsExactly(Address.topic("t"));
          return Optional.of(
              BrokerStatistics.from("the test", Duration.ZERO).withDraining(4, 9, "c7"));
        });
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.ack());

    assertThat(consumer.explain().findings())
        .singleElement()
        .isInstanceOfSatisfying(
            DeliveryFinding.KeysDraining.class,
            finding -> assertThat(finding.holder()).isEqualTo("c7"));
    assertThat(consumers.explain()).hasSize(1);
  }
}
