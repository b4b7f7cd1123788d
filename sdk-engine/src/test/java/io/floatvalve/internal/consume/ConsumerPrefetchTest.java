package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** Tests of how many messages a consumer holds. */
final class ConsumerPrefetchTest extends ConsumerFixture {
  @Test
  void consumerWithSlowHandlers_prefetchesFewMessages() {
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    Semaphore permits = new Semaphore(0);
    consumer()
        .concurrency(3)
        .start(
            delivery -> {
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              permits.acquire();
              running.decrementAndGet();
            });

    broker.publish(2_000);

    await().atMost(LIMIT).untilAtomic(running, org.hamcrest.Matchers.equalTo(3));
    permits.release(3);
    await().atMost(LIMIT).until(() -> broker.acked().size() == 3 && running.get() == 3);
    assertThat(maxRunning).hasValue(3);
    assertThat(broker.channel().maxWaiting).isLessThanOrEqualTo(8);
    permits.release(2_000);
    awaitAcked(2_000);
  }

  @Test
  void prefetch_risesAtOnce_butFallsOnlyAfterTheInterval() {
    broker.resizeEvery = Duration.ofHours(1);
    Semaphore permits = new Semaphore(200);
    consumer().concurrency(3).start(delivery -> permits.acquire());
    broker.publish(100);
    await().atMost(LIMIT).until(() -> metric("prefetch") > 4);

    broker.publish(2_000);
    await().atMost(LIMIT).until(() -> messages("requeued") > 0);

    assertThat(broker.channel().prefetchChanges()).isSorted();
    permits.release(2_000);
  }

  @Test
  void slowConsumer_leavesTheBacklogToOthers() {
    AtomicInteger slow = new AtomicInteger();
    consumer()
        .concurrency(1)
        .start(
            delivery -> {
              slow.incrementAndGet();
              LockSupport.parkNanos(50_000_000);
            });
    FakeConsumeBroker.FakeChannel slowChannel = broker.channel();
    consumer().concurrency(1).start(delivery -> {});

    broker.publish(2_000);
    awaitAcked(2_000);

    assertThat(slowChannel.maxWaiting).isLessThanOrEqualTo(16);
    // An even distribution would give each consumer 1,000 messages.
    assertThat(slow).hasValueLessThan(500);
  }

  @Test
  void consumerThatBecomesSlow_requeuesPrefetchedMessages() {
    AtomicBoolean isSlow = new AtomicBoolean();
    consumer()
        .concurrency(1)
        .start(
            delivery -> {
              if (isSlow.get()) {
                LockSupport.parkNanos(100_000_000);
              }
            });
    await()
        .atMost(LIMIT)
        .until(
            () -> {
              // The consumer raises its prefetch only if it runs out of messages. So the test
              // publishes more messages only when the queue is empty.
              if (broker.backlog() == 0) {
                broker.publish(1_000);
              }
              return metric("prefetch") >= 500;
            });

    isSlow.set(true);
    broker.publish(3_000);

    await().atMost(LIMIT).until(() -> messages("requeued") > 0);
    await().atMost(LIMIT).until(() -> metric("prefetch") <= 8);
    consumer().concurrency(1).start(delivery -> {});
    await().atMost(LIMIT).until(() -> broker.backlog() == 0);
    await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() == messagesPublished());
  }

  private int messagesPublished() {
    return Collections.max(broker.acked()) + 1;
  }

  @Test
  void messageLargerThanTheMemoryLimit_isHandledAlone() {
    AtomicInteger bytes = new AtomicInteger();
    Set<String> violations = ConcurrentHashMap.newKeySet();
    consumer()
        .concurrency(8)
        .memoryLimit(1_000)
        .start(
            delivery -> {
              int size = delivery.message().payload().length;
              int all = bytes.addAndGet(size);
              if (all > 1_000 && all != size) {
                violations.add(id(delivery) + ": " + all);
              }
              LockSupport.parkNanos(100_000);
              bytes.addAndGet(-size);
            });

    for (int i = 0; i < 50; i++) {
      broker.publish(3, 300, id -> null);
      broker.publish(1, 5_000, id -> null);
    }

    awaitAcked(200);
    assertThat(violations).isEmpty();
  }

  @Test
  void messagesBehindABlockedKey_areLimited_andReported() {
    Semaphore permits = new Semaphore(0);
    consumer()
        .orderedBy(Message::key)
        .memoryLimit(2_000 << 10)
        .start(delivery -> permits.acquire());
    broker.publish(10_000, 10, id -> "one");

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(findings())
                    .anyMatch(each -> each.problem().contains("2000 messages wait behind 1 key")));
    assertThat(broker.channel().unacknowledged()).isLessThan(4_100);
    permits.release(10_000);
    awaitAcked(10_000);
    await().atMost(LIMIT).until(() -> findings().isEmpty());
  }
}
