package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Event;
import io.floatvalve.Message;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of {@code ordered} and {@code orderedBy}. */
final class ConsumerOrderTest extends ConsumerFixture {
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void messagesOfOneKey_areHandledInOrder_despiteFailures(long seed) {
    Random random = new Random(seed);
    int keys = 7;
    boolean[] fails = new boolean[3_000];
    for (int i = 0; i < fails.length; i++) {
      fails[i] = random.nextInt(20) == 0;
    }
    Map<String, List<Integer>> done = new ConcurrentHashMap<>();
    Map<String, AtomicInteger> runningByKey = new ConcurrentHashMap<>();
    Set<String> violations = ConcurrentHashMap.newKeySet();
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    consumer()
        .orderedBy(Message::key)
        .concurrency(5)
        .start(
            delivery -> {
              String key = String.valueOf(delivery.message().key());
              AtomicInteger runningForKey =
                  runningByKey.computeIfAbsent(key, k -> new AtomicInteger());
              if (runningForKey.incrementAndGet() > 1) {
                violations.add("two handlers for the key of message " + id(delivery));
              }
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              LockSupport.parkNanos(50_000); // slow enough to occupy several threads
              running.decrementAndGet();
              runningForKey.decrementAndGet();
              if (fails[id(delivery)] && delivery.attempt() == 1) {
                throw new IllegalStateException();
              }
              done.computeIfAbsent(key, k -> Collections.synchronizedList(new ArrayList<>()))
                  .add(id(delivery));
            });

    broker.publish(3_000, 10, id -> "k" + (id * 31 + id / 7) % keys);

    awaitAcked(3_000);
    assertThat(violations).isEmpty();
    assertThat(done).hasSize(keys);
    done.values().forEach(each -> assertThat(each).isSorted());
    assertThat(maxRunning).hasValueGreaterThan(1);
  }

  @Test
  void busyKey_doesNotDelayOtherKeys() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    consumer()
        .orderedBy(Message::key)
        .concurrency(4)
        .start(
            delivery -> {
              if (id(delivery) == 0) {
                release.await();
              }
            });

    broker.publish(10, 10, id -> id < 5 ? "busy" : "other");

    awaitAcked(5);
    assertThat(broker.acked()).containsExactlyInAnyOrder(5, 6, 7, 8, 9);
    release.countDown();
    awaitAcked(10);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void messagesWithTheSameComputedKey_areHandledInOrder(boolean async) {
    List<Integer> odd = Collections.synchronizedList(new ArrayList<>());
    List<Integer> even = Collections.synchronizedList(new ArrayList<>());
    ConsumerBuilder<byte[]> consumer =
        consumer()
            .orderedBy(
                message -> {
                  LockSupport.parkNanos(1_000);
                  return Integer.parseInt(String.valueOf(message.messageId())) % 2 == 0
                      ? "even"
                      : "odd";
                });
    if (async) {
      consumer.startNonBlocking(
          delivery ->
              CompletableFuture.runAsync(
                  () -> {
                    (id(delivery) % 2 == 0 ? even : odd).add(id(delivery));
                  }));
    } else {
      consumer.start(
          delivery -> {
            (id(delivery) % 2 == 0 ? even : odd).add(id(delivery));
          });
    }

    broker.publish(2_000);

    awaitAcked(2_000);
    assertThat(odd).isSorted().hasSize(1_000);
    assertThat(even).isSorted().hasSize(1_000);
  }

  @Test
  void keyFunctionThatThrows_countsAsAFailedAttempt() {
    consumer()
        .deadLetter("dead")
        .maxAttempts(2)
        .orderedBy(
            message -> {
              throw new IllegalStateException("the message has no key");
            })
        .start(delivery -> {});

    broker.publish(1);

    awaitAcked(1);
    assertThat(events(Event.Type.DEAD_LETTERED))
        .singleElement()
        .satisfies(event -> assertThat(event.text()).contains("the message has no key"));
  }

  @Test
  void orderedConsumer_retriesAFailedMessageBeforeTheNext() {
    List<Integer> seen = Collections.synchronizedList(new ArrayList<>());
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    consumer()
        .ordered()
        .retryDelays(Duration.ofMillis(20))
        .concurrency(8)
        .start(
            delivery -> {
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              running.decrementAndGet();
              if (id(delivery) % 10 == 3 && delivery.attempt() < 3) {
                throw new IllegalStateException();
              }
              seen.add(id(delivery));
            });

    broker.publish(50);

    awaitAcked(50);
    assertThat(seen).isEqualTo(upTo(50));
    assertThat(maxRunning).hasValue(1);
    assertThat(broker.copies()).isEmpty();
  }
}
