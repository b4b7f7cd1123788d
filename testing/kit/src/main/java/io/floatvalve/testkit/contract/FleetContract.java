package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.inBackground;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Of two consumers, each takes only what it can start soon. */
interface FleetContract {
  Duration SLOW_CALL = Duration.ofMillis(500);

  private static ConsumerBuilder<String> consumer(Fixture fixture, String name) throws Exception {
    return fixture.consumer().name(name).concurrency(2).retryDelays(Duration.ofMillis(100));
  }

  private static void failFirstAttempt(Delivery<String> delivery) {
    if (delivery.attempt() == 1) {
      delivery.retry();
    }
  }

  /**
   * Blocks after the slow calls, so that the work is still there however late another consumer
   * joins.
   */
  private static void workSlowly(int call, int slowCalls, CountDownLatch release)
      throws InterruptedException {
    if (call <= slowCalls) {
      Thread.sleep(SLOW_CALL.toMillis());
    } else {
      release.await();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @AllBrokerVersions
  default void pausedConsumer_leavesMessagesAndRetriesToAnother_untilItResumes(
      boolean fixedPrefetch, Fixture fixture) throws Exception {
    HandlerRecorder ofPaused = new HandlerRecorder();
    ConsumerBuilder<String> builder = consumer(fixture, "paused");
    MessageConsumer paused =
        (fixedPrefetch ? builder.prefetch(50) : builder).start(ofPaused.record(delivery -> {}));
    assertThat(paused.pause(LIMIT)).isTrue();
    HandlerRecorder ofOther = new HandlerRecorder();
    MessageConsumer other =
        consumer(fixture, "other").start(ofOther.record(FleetContract::failFirstAttempt));

    fixture.publish("m", 200);

    fixture.awaitAcknowledged(200);
    assertThat(ofOther.started()).isEqualTo(400);
    assertThat(ofPaused.started()).isZero();
    other.close();
    paused.resume();
    fixture.publish("later", 20);
    fixture.waitUntil(() -> ofPaused.returned() == 20);
    ofPaused.assertHandledOnce(TestMessages.messages("later", 20));
    fixture.closeAndAssertAllAcknowledged(paused);
  }

  @Test
  @AllBrokerVersions
  default void pausedConsumer_leavesItsOpenBatch_toOneThatJoinsLater(Fixture fixture)
      throws Exception {
    MessageConsumer paused =
        consumer(fixture, "paused").startBatch(100, Duration.ofMinutes(10), batch -> {});
    fixture.publish("m", 30);
    fixture.waitUntil(() -> fixture.consumerMetrics().received() == 30);
    assertThat(paused.pause(LIMIT)).isTrue();

    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer other = consumer(fixture, "other").start(handlers.record(delivery -> {}));

    fixture.awaitAcknowledged(30);
    handlers.assertHandledOnce(TestMessages.messages("m", 30));
    fixture.closeAndAssertAllAcknowledged(paused, other);
  }

  @Test
  @AllBrokerVersions
  default void pausedConsumer_givesBackItsOpenBatch_besideARunningHandler(Fixture fixture)
      throws Exception {
    CountDownLatch release = fixture.latch();
    MessageConsumer paused =
        consumer(fixture, "paused")
            .startBatch(20, Duration.ofMinutes(10), batch -> release.await());
    for (int i = 0; i < 30; i++) {
      fixture.publish("m" + i, 1); // one by one, so that Pulsar stores no batches
    }
    fixture.waitUntil(() -> fixture.consumerMetrics().received() == 30);
    assertThat(paused.pause(Duration.ZERO)).isFalse();

    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer other = consumer(fixture, "other").start(handlers.record(delivery -> {}));

    // Pulsar sends some of them back to the paused consumer, which keeps its permits so long.
    fixture.waitUntil(() -> handlers.returned() > 0);
    release.countDown();
    fixture.awaitAcknowledged(30);
    assertThat(handlers.started()).isEqualTo(10);
    fixture.closeAndAssertAllAcknowledged(paused, other);
  }

  @Test
  @AllBrokerVersions
  default void workThatTurnsSlow_goesToAConsumerThatJoinsLater(Fixture fixture) throws Exception {
    fixture.publish("quick", 6_000);
    AtomicInteger slowCalls = new AtomicInteger();
    CountDownLatch release = fixture.latch();
    MessageConsumer first =
        consumer(fixture, "first")
            .start(
                delivery -> {
                  if (delivery.value().startsWith("slow")) {
                    workSlowly(slowCalls.incrementAndGet(), 8, release);
                  }
                });
    fixture.awaitAcknowledged(6_000);
    fixture.publish("slow", 200);
    fixture.waitUntil(() -> slowCalls.get() > 4);

    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer other = consumer(fixture, "other").start(handlers.record(delivery -> {}));

    fixture.waitUntil(() -> handlers.returned() > 140);
    release.countDown();
    fixture.awaitAcknowledged(6_200);
    assertThat(handlers.started() + slowCalls.get()).isEqualTo(200);
    fixture.closeAndAssertAllAcknowledged(first, other);
  }

  @Test
  @AllBrokerVersions
  default void dueRetriesOfABusyConsumer_goToOneThatJoinsLater(Fixture fixture) throws Exception {
    fixture.publish("m", 300);
    AtomicInteger slowCalls = new AtomicInteger();
    CountDownLatch release = fixture.latch();
    MessageConsumer busy =
        consumer(fixture, "busy")
            .retryDelays(Duration.ofSeconds(2))
            .start(
                delivery -> {
                  failFirstAttempt(delivery);
                  if (delivery.attempt() > 1) {
                    // On a quorum queue, a consumer that is blocked in a retry sees nobody join.
                    workSlowly(slowCalls.incrementAndGet(), 60, release);
                  }
                });
    fixture.waitUntil(() -> slowCalls.get() > 2);

    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer other = consumer(fixture, "other").start(handlers.record(delivery -> {}));

    fixture.waitUntil(() -> handlers.returned() > 220);
    release.countDown();
    fixture.awaitAcknowledged(300);
    assertThat(handlers.started() + slowCalls.get()).isEqualTo(300);
    fixture.closeAndAssertAllAcknowledged(busy, other);
  }

  @ParameterizedTest
  @ValueSource(strings = {"start", "startBatch", "pull"})
  @AllBrokerVersions
  default void workerInALongJob_leavesAllDueRetriesToAnIdleOne(String method, Fixture fixture)
      throws Exception {
    CountDownLatch inLongJob = new CountDownLatch(1);
    CountDownLatch release = fixture.latch();
    AtomicInteger retried = new AtomicInteger();
    MessageHandler<String> handler =
        delivery -> {
          if (delivery.value().startsWith("long")) {
            inLongJob.countDown();
            release.await();
          } else if (delivery.attempt() == 1) {
            delivery.retry();
          } else {
            retried.incrementAndGet();
          }
        };
    for (int i = 0; i < 20; i++) {
      fixture.publish("m" + i, 1); // one by one, so that Pulsar stores no batches
    }
    fixture.publish("long", 1);
    ConsumerBuilder<String> busy =
        fixture.consumer().name("busy").prefetch(1).retryDelays(Duration.ofSeconds(4));
    switch (method) {
      case "start" -> busy.start(handler);
      case "startBatch" ->
          busy.startBatch(1, Duration.ofMillis(1), batch -> handler.handle(batch.get(0)));
      default -> {
        var unused = inBackground(() -> pullUntil(release, busy.pull(), handler));
      }
    }
    fixture.waitUntil(() -> inLongJob.getCount() == 0);

    fixture.consumer().name("idle").prefetch(1).start(handler);

    fixture.waitUntil(() -> retried.get() >= 20);
    release.countDown();
    fixture.awaitAcknowledged(21);
    assertThat(retried).hasValue(20);
  }

  private static boolean pullUntil(
      CountDownLatch end, PullConsumer<String> consumer, MessageHandler<String> handler)
      throws Exception {
    while (end.getCount() > 0) {
      Delivery<String> delivery = Objects.requireNonNull(consumer.poll(LIMIT));
      handler.handle(delivery);
      if (delivery.attempt() > 1 || delivery.value().startsWith("long")) {
        delivery.ack();
      }
    }
    return true;
  }

  @Test
  default void closingConsumer_doesNotCollectMessagesThatTrickleIn(Fixture fixture)
      throws Exception {
    MessageConsumer consumer = consumer(fixture, "closing").prefetch(1_000).start(delivery -> {});
    int published = 0;
    try (Publisher<byte[]> publisher = fixture.broker.publisher(fixture.destination)) {
      Future<Boolean> closing =
          inBackground(
              () -> {
                fixture.waitUntil(() -> fixture.consumerMetrics().acknowledged() >= 10);
                consumer.close();
                return true;
              });
      for (; !closing.isDone(); Thread.sleep(20)) {
        publisher.publish(TestMessages.message("m", published++));
      }
      outcome(closing);
    }

    assertThat(published).isLessThan(300);
  }

  @Test
  default void retriesInTheProcess_areCountedAndExplained(Fixture fixture) throws Exception {
    fixture.publish(TestMessages.alternatingKeys(3, 1));

    fixture.consumer(Ordering.BY_KEY).retryDelays(Duration.ofMinutes(10)).start(Delivery::retry);

    fixture.waitUntil(() -> fixture.consumerMetrics().waitingRetries() == 3);
    assertThat(fixture.messaging().explain()).containsPattern("retries +3 in memory");
  }
}
