package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.spi.BrokerException;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of lost channels and redeliveries. */
@Execution(ExecutionMode.CONCURRENT)
final class ConsumerRecoveryTest extends ConsumerFixture {
  @Test
  void messagesOfALostChannel_areRedelivered() throws Exception {
    PullConsumer<byte[]> consumer = consumer().pull();
    broker.publish(3);
    Delivery<byte[]> old = next(consumer);

    broker.channel().loseConnection();
    Set<Integer> again = new HashSet<>();
    while (again.size() < 3) {
      Delivery<byte[]> next = next(consumer);
      again.add(id(next));
      assertThat(next.ack()).isTrue();
    }

    assertThat(old.ack()).isFalse();
    assertThat(old.ack()).isFalse();
    assertThat(broker.acked()).hasSize(3);
    assertThat(metric("reconnects")).isEqualTo(1);
    assertThat(messaging.explain()).contains("connection reset");
  }

  @ParameterizedTest
  @ValueSource(longs = {11, 12, 13})
  void repeatedChannelLoss_losesNoMessage_andKeepsKeyOrder(long seed) {
    Random random = new Random(seed);
    Set<String> violations = ConcurrentHashMap.newKeySet();
    Map<String, AtomicInteger> runningByKey = new ConcurrentHashMap<>();
    consumer()
        .orderedBy(Message::key)
        .concurrency(4)
        .start(
            delivery -> {
              String key = String.valueOf(delivery.message().key());
              AtomicInteger runningForKey =
                  runningByKey.computeIfAbsent(key, k -> new AtomicInteger());
              if (runningForKey.incrementAndGet() > 1) {
                violations.add(key);
              }
              LockSupport.parkNanos(20_000);
              runningForKey.decrementAndGet();
              if (id(delivery) % 50 == 7 && delivery.attempt() == 1) {
                delivery.retry();
              }
            });

    for (int i = 0; i < 12; i++) {
      broker.publish(250, 10, id -> "k" + id % 5);
      int wanted = 250 * i + random.nextInt(200);
      await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() >= wanted);
      FakeConsumeBroker.FakeChannel channel = broker.channel();
      if (random.nextBoolean()) {
        channel.loseConnection();
      } else {
        channel.reconnect();
      }
    }

    await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() == 3_000);
    assertThat(violations).isEmpty();
    assertThat(messaging.close(LIMIT)).isTrue();
  }

  @Test
  void failedReconnect_isRepeatedAndReported() {
    consumer().start(delivery -> {});
    broker.refusal = new BrokerException(BrokerException.Kind.UNREACHABLE, "nobody there", null);

    broker.channel().loseConnection();

    await().atMost(LIMIT).until(() -> !events(Event.Type.CONNECTION_LOST).isEmpty());
    assertThat(metric("disconnected")).isOne();
    broker.refusal = null;
    broker.publish(5);
    awaitAcked(5);
  }

  @Test
  void openingAConsumer_failsIfTheQueueIsMissing() {
    broker.refusal = new BrokerException(BrokerException.Kind.NOT_FOUND, "no queue", null);

    assertThatThrownBy(() -> consumer().start(delivery -> {}))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("no queue");
  }

  @Test
  void redeliveredMessage_waits_whileItsFirstDeliveryIsHandled() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    AtomicInteger runs = new AtomicInteger();
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    consumer()
        .start(
            delivery -> {
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              runs.incrementAndGet();
              release.await();
              running.decrementAndGet();
            });
    broker.publish(1);
    await().atMost(LIMIT).untilAtomic(runs, org.hamcrest.Matchers.equalTo(1));

    broker.channel().redeliver(0);
    await().atMost(LIMIT).until(() -> heldBack() == 1);
    release.countDown();

    awaitAcked(2);
    assertThat(runs).hasValue(2);
    assertThat(maxRunning).hasValue(1);
    assertThat(metric("redelivered")).isEqualTo(1);
  }

  @Test
  void reconnect_neverPutsAMessageInTwoHandlers() {
    broker.countsDeliveries = false;
    Semaphore permits = new Semaphore(0);
    Map<Integer, AtomicInteger> running = new ConcurrentHashMap<>();
    Set<Integer> twice = ConcurrentHashMap.newKeySet();
    consumer()
        .concurrency(8)
        .start(
            delivery -> {
              AtomicInteger runningForMessage =
                  running.computeIfAbsent(id(delivery), key -> new AtomicInteger());
              if (runningForMessage.incrementAndGet() > 1) {
                twice.add(id(delivery));
              }
              permits.acquire();
              runningForMessage.decrementAndGet();
            });
    broker.publish(4);
    await().atMost(LIMIT).until(() -> metric("handlers.busy") == 4);

    broker.channel().reconnect();
    await().atMost(LIMIT).until(() -> heldBack() == 4);
    permits.release(100);

    await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() == 4);
    await().atMost(LIMIT).until(() -> heldBack() == 0);
    assertThat(twice).isEmpty();
  }
}
