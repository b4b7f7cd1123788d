package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Latency;
import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests of how handlers are called. */
@Isolated // counts the threads of the JVM
final class ConsumerHandlersTest extends ConsumerFixture {
  @Test
  void eachMessage_isHandledOnceAndAcknowledged() {
    Set<Integer> seen = ConcurrentHashMap.newKeySet();
    broker.publish(5_000);
    MessageConsumer consumer =
        consumer()
            .start(
                delivery -> {
                  seen.add(id(delivery));
                });

    awaitAcked(5_000);
    assertThat(seen).hasSize(5_000);
    // The consumer updates this counter shortly after it has acknowledged a message.
    await().atMost(LIMIT).until(() -> messages("acknowledged") == 5_000);
    assertThat(metric("unacknowledged")).isZero();
    assertThat(consumer.latency().histogram(Latency.Stage.HANDLER).getTotalCount())
        .isEqualTo(5_000);
  }

  @Test
  void newMessage_isHandledImmediately_ifAHandlerIsFree() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    AtomicInteger started = new AtomicInteger();
    consumer()
        .concurrency(40)
        .start(
            delivery -> {
              started.incrementAndGet();
              release.await();
            });

    broker.pauseTimers();
    for (int i = 1; i <= 40; i++) {
      int handlers = i;
      broker.publish(1);
      await().atMost(LIMIT).until(() -> started.get() == handlers);
    }
    release.countDown();

    awaitAcked(40);
  }

  @Test
  void singleMessages_areHandledWithoutWaitingForATimer() throws Exception {
    Semaphore handled = new Semaphore(0);
    consumer()
        .start(
            delivery -> {
              handled.release();
            });

    broker.pauseTimers();
    for (int i = 0; i < 10_000; i++) {
      broker.publish(1);
      assertThat(handled.tryAcquire(LIMIT.toSeconds(), TimeUnit.SECONDS))
          .as("message %s", i)
          .isTrue();
    }
  }

  @Test
  void incompleteFutures_countAsRunningHandlers_butUseNoThreads() {
    Set<Thread> ofEarlierTests = handlerThreads();
    Queue<CompletableFuture<@Nullable Void>> incompleteFutures = new ConcurrentLinkedQueue<>();
    consumer()
        .concurrency(100)
        .startNonBlocking(
            delivery -> {
              CompletableFuture<@Nullable Void> stage = new CompletableFuture<>();
              incompleteFutures.add(stage);
              return stage;
            });

    broker.publish(1_000);

    await().atMost(LIMIT).until(() -> incompleteFutures.size() == 100);
    Set<Thread> threads = handlerThreads();
    threads.removeAll(ofEarlierTests);
    // The handlers return futures, so 100 messages are handled by a few threads. The number of
    // threads depends on the number of processors.
    assertThat(threads).hasSizeLessThan(50);
    int done = 0;
    while (done < 1_000) {
      CompletableFuture<@Nullable Void> stage = incompleteFutures.poll();
      if (stage != null) {
        stage.complete(null);
        done++;
      }
    }
    awaitAcked(1_000);
  }

  private static Set<Thread> handlerThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("floatvalve-handler"))
        .collect(Collectors.toSet());
  }

  @Test
  void completedFuture_acknowledgesTheMessage() {
    consumer().startNonBlocking(delivery -> CompletableFuture.completedFuture(null));

    broker.publish(2_000);

    awaitAcked(2_000);
  }

  @Test
  void blockedHandler_isReportedWithItsMessage() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    restartWith(Timeouts.DEFAULTS.withHandlerWarning(Duration.ofMillis(50)));
    consumer()
        .concurrency(2)
        .start(
            delivery -> {
              if (id(delivery) == 3) {
                release.await();
              }
            });

    broker.publish(10);

    await()
        .atMost(LIMIT)
        .until(
            () ->
                events(Event.Type.HANDLER_SLOW).stream()
                    .anyMatch(
                        event -> event.text().contains("message 3 has been in its handler for ")));
    awaitAcked(9);
    release.countDown();
    awaitAcked(10);
  }

  @Test
  void blockedHandler_doesNotDelayOthers() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    consumer()
        .concurrency(16)
        .start(
            delivery -> {
              if (id(delivery) >= 5_000 && id(delivery) % 500 == 0) {
                release.await();
              }
            });
    broker.publish(5_000);
    awaitAcked(5_000);

    broker.publish(5_000);

    awaitAcked(9_990);
    release.countDown();
    awaitAcked(10_000);
  }

  @Test
  void thousandConsumers_shareTheirThreads() {
    int before = Thread.activeCount();

    for (int i = 0; i < 1_000; i++) {
      consumer().start(delivery -> {});
    }

    assertThat(Thread.activeCount()).isLessThan(before + 500);
    broker.publish(100);
    awaitAcked(100);
    assertThat(broker.channels).hasSize(1_000);
    assertThat(metric("disconnected")).isZero();
  }
}
