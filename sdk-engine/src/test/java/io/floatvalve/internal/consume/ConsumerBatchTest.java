package io.floatvalve.internal.consume;

import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.Seeds;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests of the size of batches, and of the order of keys in them. */
final class ConsumerBatchTest extends ConsumerFixture {
  private static final Duration NEVER = Duration.ofHours(1);

  enum Failure {
    EXCEPTION,
    RETRY,
    UNDECODABLE
  }

  /** How a message fails, by its id. */
  private final Map<Integer, Failure> failures = new ConcurrentHashMap<>();

  /** How often a message has failed, by its id. */
  private final Map<Integer, Integer> failed = new ConcurrentHashMap<>();

  private volatile int failuresPerMessage = Integer.MAX_VALUE;

  private boolean fails(int id, Failure how) {
    return failures.get(id) == how && failed.merge(id, 1, Integer::sum) <= failuresPerMessage;
  }

  private ConsumerBuilder<Integer> byKey() {
    Codec<Integer> codec =
        new Codec<>() {
          @Override
          public Message encode(Integer value) {
            throw new UnsupportedOperationException();
          }

          @Override
          public Integer decode(Message message) {
            int id = Integer.parseInt(String.valueOf(message.messageId()));
            if (fails(id, Failure.UNDECODABLE)) {
              throw new IllegalStateException("caused by the test");
            }
            return id;
          }
        };
    return messaging.consumer("orders", codec).orderedBy(Message::key).retryDelays(Duration.ZERO);
  }

  private void failAsPlanned(List<Delivery<Integer>> batch) {
    for (Delivery<Integer> each : batch) {
      if (fails(each.value(), Failure.EXCEPTION)) {
        throw new IllegalStateException("caused by the test");
      }
      if (fails(each.value(), Failure.RETRY)) {
        each.retry();
      }
    }
  }

  @Test
  void batch_neverExceedsItsSize_underLoad() {
    AtomicInteger largest = new AtomicInteger();
    broker.publish(40_000);

    consumer()
        .startBatch(
            10, Duration.ofMillis(50), batch -> largest.accumulateAndGet(batch.size(), Math::max));

    await().atMost(LIMIT).until(() -> messages("acknowledged") == 40_000);
    assertThat(largest).hasValue(10);
  }

  @Test
  void openBatch_forgetsTheMessagesOfALostChannel() {
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    consumer().startBatch(5, NEVER, batch -> batch.forEach(each -> handled.add(id(each))));
    broker.publish(3);
    await().atMost(LIMIT).until(() -> metric("received") == 3);

    broker.channel().loseConnection();
    broker.publish(2);

    awaitAcked(5);
    assertThat(handled).containsExactlyInAnyOrderElementsOf(upTo(5));
  }

  @ParameterizedTest
  @EnumSource
  void failedMessage_holdsBackOnlyTheRestOfItsKey(Failure how) {
    failures.put(2, how);
    byKey().retryDelays(NEVER).startBatch(8, NEVER, this::failAsPlanned);

    broker.publish(8, 10, id -> "k" + id % 2);

    await().atMost(LIMIT).until(() -> broker.acked().size() >= 5);
    assertThat(messaging.close(LIMIT)).isTrue();
    assertThat(broker.acked()).containsExactlyInAnyOrder(0, 1, 3, 5, 7);
    assertThat(broker.backlog()).isEqualTo(3);
  }

  @ParameterizedTest
  @EnumSource
  void restOfAKey_followsTheDeadLetter_andLosesNoAttempt(Failure how) {
    failures.put(1, how);
    Set<Integer> attemptsOfOthers = ConcurrentHashMap.newKeySet();
    broker.publish(5, 10, id -> "k");

    byKey()
        .deadLetter("dead")
        .maxAttempts(3)
        .startBatch(
            5,
            Duration.ofMillis(50),
            batch -> {
              batch.stream()
                  .filter(each -> each.value() != 1)
                  .forEach(each -> attemptsOfOthers.add(each.attempt()));
              failAsPlanned(batch);
            });

    awaitAcked(5);
    assertThat(broker.acked()).isEqualTo(upTo(5));
    assertThat(broker.copies()).extracting(FakeConsumeBroker.Sent::id).containsExactly(1);
    assertThat(attemptsOfOthers).containsExactly(1);
  }

  @Test
  void rateLimitedMessage_waitsForItsKeyInTheEarlierBatch() {
    failures.put(0, Failure.RETRY);
    broker.publish(3, 10, id -> id < 2 ? "k" : "other");

    byKey()
        .retryDelays(NEVER)
        .concurrency(1)
        .prefetch(3)
        .rateLimit(RateLimit.messagesPerSecond(6))
        .startBatch(3, Duration.ZERO, this::failAsPlanned);

    await().atMost(LIMIT).until(() -> broker.acked().contains(2));
    assertThat(broker.acked()).containsExactly(2);
  }

  static LongStream seeds() {
    return Seeds.of(4);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void keys_areAcknowledgedInOrder_despiteFailuresAndLostChannels(long seed) {
    Random random = new Random(seed);
    int[] keys = random.ints(900, 0, 5).toArray();
    failuresPerMessage = 2; // in a batch, and then alone
    random.ints(45, 0, keys.length).forEach(id -> failures.put(id, Failure.values()[id % 3]));
    Set<Integer> busyKeys = ConcurrentHashMap.newKeySet();
    Set<Integer> handled = ConcurrentHashMap.newKeySet();
    Queue<String> violations = new ConcurrentLinkedQueue<>();
    AtomicBoolean sawSeveralOfAKey = new AtomicBoolean();
    byKey()
        .concurrency(3)
        .startBatch(
            3 + random.nextInt(10),
            Duration.ofMillis(2),
            batch -> {
              List<Integer> ids = batch.stream().map(Delivery::value).toList();
              Map<Integer, List<Integer>> idsByKey =
                  ids.stream().collect(groupingBy(id -> keys[id]));
              idsByKey.forEach(
                  (key, ofKey) -> {
                    if (!busyKeys.add(key)) {
                      violations.add("key in two handlers: " + ofKey);
                    }
                    if (!ofKey.equals(ofKey.stream().sorted().toList())) {
                      violations.add("out of order: " + ofKey);
                    }
                    sawSeveralOfAKey.compareAndSet(false, ofKey.size() > 1);
                  });
              Thread.sleep(1); // time for another handler to start
              busyKeys.removeAll(idsByKey.keySet());
              failAsPlanned(batch);
              handled.addAll(ids);
            });

    for (int round = 0; round < 3; round++) {
      broker.publish(300, 10, id -> "k" + keys[id]);
      int wanted = 300 * round + 1 + random.nextInt(200);
      int reconnects = round;
      await()
          .atMost(LIMIT)
          .until(() -> broker.acked().size() >= wanted && metric("reconnects") == reconnects);
      broker.channel().loseConnection();
    }

    awaitAcked(keys.length);
    assertThat(violations).isEmpty();
    assertThat(handled).hasSize(keys.length);
    assertThat(broker.acked().stream().collect(groupingBy(id -> keys[id])).values())
        .allSatisfy(ofKey -> assertThat(ofKey).isSorted().doesNotHaveDuplicates());
    assertThat(failed.values()).as("tries of the failing messages").allMatch(tries -> tries > 2);
    assertThat(sawSeveralOfAKey).isTrue();
  }
}
