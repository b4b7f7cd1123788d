package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.Seeds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that a free handler gets the next message immediately, without waiting for a timer. */
final class DispatcherTest extends ConsumerFixture {
  private static final int WORKERS = 4;
  private static final int SMALL_PREFETCH = 16;

  /** A latch for each running handler, by message id. */
  private final Map<Integer, CountDownLatch> running = new ConcurrentHashMap<>();

  /** The keys of the messages whose handler has not returned, by message id. */
  private final Map<Integer, String> keys = new TreeMap<>();

  private int fed;

  @AfterEach
  void releaseHandlers() {
    running.values().forEach(CountDownLatch::countDown);
  }

  private ConsumerBuilder<byte[]> byKey() {
    return consumer().orderedBy(Message::key).concurrency(WORKERS).retryDelays(Duration.ofHours(1));
  }

  static LongStream seeds() {
    return Seeds.of(5);
  }

  private void startConsumer(ConsumerBuilder<byte[]> builder) {
    broker.hideWaitingFromTimer = true;
    builder.start(
        delivery -> {
          CountDownLatch done = new CountDownLatch(1);
          int id = id(delivery);
          running.put(id, done);
          done.await();
        });
  }

  private void finishHandler(int id) {
    Objects.requireNonNull(running.remove(id)).countDown();
  }

  private void publishWithKey(String key) {
    keys.put(fed++, key);
    broker.publish(1, 10, id -> key);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void waitingMessages_areHandled_ifSeveralHandlersEndTogether(long seed) throws Exception {
    startConsumer(byKey().prefetch(1_000));
    Random random = new Random(seed);
    for (int round = 0; round < 400; round++) {
      List<Runnable> together = new ArrayList<>();
      for (int id : running.keySet()) {
        if (random.nextInt(3) > 0) {
          keys.remove(id);
          together.add(() -> finishHandler(id));
        }
      }
      for (int i = random.nextInt(keys.size() < 30 ? 6 : 2); i > 0; i--) {
        String key = "k" + random.nextInt(8);
        keys.put(fed++, key);
        broker.publish(1, 10, id -> key);
      }
      CompletableFuture.allOf(
              together.stream()
                  .map(CompletableFuture::runAsync)
                  .toArray(CompletableFuture<?>[]::new))
          .get(LIMIT.toSeconds(), TimeUnit.SECONDS);

      int expected = Math.min(WORKERS, new HashSet<>(keys.values()).size());
      awaitRunningHandlers(round, expected);
    }
  }

  private void awaitRunningHandlers(int round, int expected) throws InterruptedException {
    long deadline = System.nanoTime() + LIMIT.toNanos();
    while (running.size() != expected && System.nanoTime() < deadline) {
      TimeUnit.MICROSECONDS.sleep(50);
    }
    assertThat(running).as("round %s, keys %s", round, keys).hasSize(expected);
  }

  /** Most messages have the same key, so they cannot be handled in parallel. */
  @ParameterizedTest
  @MethodSource("seeds")
  void freeHandler_getsTheNextMessageImmediately(long seed) throws Exception {
    startConsumer(byKey().prefetch(SMALL_PREFETCH));
    Random random = new Random(seed);
    Set<Integer> received = new HashSet<>();
    Set<Integer> expected = new HashSet<>();
    for (int round = 0; round < 300; round++) {
      if (expected.isEmpty() || (keys.size() < 60 && random.nextInt(5) < 3)) {
        publishWithKey(random.nextInt(4) > 0 ? "busy" : "k" + random.nextInt(8));
      } else {
        Integer[] all = expected.stream().sorted().toArray(Integer[]::new);
        int done = all[random.nextInt(all.length)];
        expected.remove(done);
        received.remove(done);
        keys.remove(done);
        finishHandler(done);
      }
      simulateConsumer(received, expected);
      awaitRunningHandlers(round, expected.size());
      assertThat(running.keySet()).as("round %s", round).isEqualTo(expected);
    }
  }

  /** Simulates a correct consumer that holds up to {@link #SMALL_PREFETCH} messages. */
  private void simulateConsumer(Set<Integer> received, Set<Integer> inHandlers) {
    Set<String> busy = new HashSet<>();
    inHandlers.forEach(id -> busy.add(keys.get(id)));
    for (Map.Entry<Integer, String> each : keys.entrySet()) {
      int id = each.getKey();
      if (inHandlers.size() == WORKERS) {
        return;
      }
      if (inHandlers.contains(id)) {
        continue;
      }
      if (!received.contains(id)) {
        if (received.size() >= SMALL_PREFETCH) {
          return;
        }
        received.add(id);
      }
      if (busy.add(each.getValue())) {
        inHandlers.add(id);
      }
    }
  }

  /** The first message fails after {@code waitingMessages} others have arrived. */
  private void startWithFailingFirstMessage(ConsumerBuilder<byte[]> builder, int waitingMessages) {
    broker.hideWaitingFromTimer = true;
    builder.start(
        delivery -> {
          if (id(delivery) == 0) {
            await().atMost(LIMIT).until(() -> heldBack() >= waitingMessages);
            throw new IllegalStateException("caused by the test");
          }
        });
  }

  @Test
  void messageWaitingForItsRetry_doesNotUseUpTheMemoryLimit() {
    startWithFailingFirstMessage(byKey().prefetch(10).memoryLimit(1_000), 1);

    broker.publish(2, 600, id -> "k" + id);

    await().atMost(LIMIT).untilAsserted(() -> assertThat(broker.acked()).containsExactly(1));
  }

  @Test
  void failedMessage_doesNotBlockOtherKeys() {
    startWithFailingFirstMessage(byKey(), 16);

    broker.publish(301, 10, id -> id < 300 ? "fails" : "other");
    broker.publish(20, 10, id -> "other");

    await().atMost(LIMIT).untilAsserted(() -> assertThat(broker.acked()).hasSize(21));
    assertThat(broker.acked()).doesNotContainAnyElementsOf(Arrays.asList(0, 1, 99));
  }

  @Test
  void newKey_isHandledImmediately_afterTheBufferWasFull() throws Exception {
    startConsumer(byKey().prefetch(WORKERS + 16));
    for (int i = 1; i <= 17; i++) {
      int received = i;
      publishWithKey("busy");
      await().atMost(LIMIT).until(() -> metric("received") == received);
    }
    awaitRunningHandlers(0, 1);
    finishHandler(0);
    awaitRunningHandlers(1, 1);

    publishWithKey("other");

    awaitRunningHandlers(2, 2);
  }
}
