package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Publishes messages with unique names, and records the outcome of each. Thread-safe. */
final class Load {
  /**
   * Each thread publishes up to 2,000 messages per second, so that some are always unconfirmed when
   * a fault happens.
   */
  private static final long PUBLISH_INTERVAL_NANOS = 500_000;

  /** A published message and its outcome. */
  private static final class Sent {
    final String text;
    final long began = System.nanoTime();
    final AtomicInteger outcomeCount = new AtomicInteger();
    volatile @Nullable PublishOutcome outcome;
    volatile long nanosToOutcome;

    Sent(String text) {
      this.text = text;
    }

    void recordOutcome(PublishOutcome result) {
      nanosToOutcome = System.nanoTime() - began;
      outcome = result;
      outcomeCount.incrementAndGet();
    }
  }

  private final Queue<Sent> all = new ConcurrentLinkedQueue<>();
  private final Map<Kind, AtomicInteger> counts = new EnumMap<>(Kind.class);
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean stopped;

  Load() {
    for (Kind kind : Kind.values()) {
      counts.put(kind, new AtomicInteger());
    }
  }

  static Message message(String text) {
    return Message.of(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Publishes one message. */
  CompletableFuture<PublishOutcome> publish(Publisher<byte[]> publisher, String text) {
    Sent sent = new Sent(text);
    all.add(sent);
    CompletableFuture<PublishOutcome> future = publisher.publishAsync(message(text));
    var unused =
        future.thenAccept(
            result -> {
              sent.recordOutcome(result);
              counter(result.kind()).incrementAndGet();
            });
    return future;
  }

  /** Publishes messages with this name, numbered from 0, such as {@code a-0} and {@code a-1}. */
  List<CompletableFuture<PublishOutcome>> publish(
      Publisher<byte[]> publisher, String name, int count) {
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      futures.add(publish(publisher, name + "-" + i));
    }
    return futures;
  }

  /** Starts threads that publish until {@link #stop} is called. */
  void start(Publisher<byte[]> publisher, int threadCount) {
    for (int t = 0; t < threadCount; t++) {
      String name = "t" + t;
      Thread thread =
          new Thread(
              () -> {
                for (int i = 0; !stopped; i++) {
                  var unused = publish(publisher, name + "-" + i);
                  LockSupport.parkNanos(PUBLISH_INTERVAL_NANOS);
                }
              },
              "load-" + name);
      thread.setDaemon(true);
      thread.start();
      threads.add(thread);
    }
  }

  /**
   * Stops the threads of {@link #start}. Fails if one of them is still blocked in {@code publish()}
   * after the limit.
   */
  void stop(Duration limit) throws InterruptedException {
    stopped = true;
    for (Thread thread : threads) {
      thread.join(limit.toMillis());
      assertThat(thread.isAlive()).as("%s is blocked in publish()", thread.getName()).isFalse();
    }
  }

  private AtomicInteger counter(Kind kind) {
    return Objects.requireNonNull(counts.get(kind));
  }

  int count(Kind kind) {
    return counter(kind).get();
  }

  int published() {
    return all.size();
  }

  int outcomes() {
    return counts.values().stream().mapToInt(AtomicInteger::get).sum();
  }

  /** Returns the longest time from a publish to its outcome. */
  Duration longestTime() {
    return Duration.ofNanos(all.stream().mapToLong(sent -> sent.nanosToOutcome).max().orElse(0));
  }

  /** Waits until each published message has an outcome. */
  void awaitOutcomes() {
    eventually()
        .untilAsserted(
            () -> assertThat(outcomes()).as("number of outcomes").isEqualTo(published()));
  }

  /** Checks that this many messages were published, and that all have this outcome. */
  void assertAllOutcomes(Kind kind, int messages) {
    awaitOutcomes();
    assertThat(count(kind))
        .as("messages with the outcome %s of %s; others: %s", kind, counts, firstOfOtherKinds(kind))
        .isEqualTo(messages);
    assertThat(published()).isEqualTo(messages);
  }

  private Map<Kind, PublishOutcome> firstOfOtherKinds(Kind expected) {
    Map<Kind, PublishOutcome> first = new EnumMap<>(Kind.class);
    for (Sent sent : all) {
      PublishOutcome outcome = sent.outcome;
      if (outcome != null && outcome.kind() != expected) {
        first.putIfAbsent(outcome.kind(), outcome);
      }
    }
    return first;
  }

  /**
   * Compares the outcomes with the messages that the broker has stored. Each message must have
   * exactly one outcome. Confirmed messages must be stored. Messages that were reported as not sent
   * must not be stored.
   */
  void assertOutcomesMatch(List<String> stored) {
    awaitOutcomes();
    Set<String> distinct = new HashSet<>(stored);
    Set<String> texts = new HashSet<>();
    List<String> lost = new ArrayList<>();
    List<String> storedAnyway = new ArrayList<>();
    for (Sent sent : all) {
      texts.add(sent.text);
      assertThat(sent.outcomeCount).as("number of outcomes of %s", sent.text).hasValue(1);
      Kind kind = Objects.requireNonNull(sent.outcome).kind();
      if (kind == Kind.CONFIRMED && !distinct.contains(sent.text)) {
        lost.add(sent.text);
      }
      if (kind == Kind.NOT_SENT && distinct.contains(sent.text)) {
        storedAnyway.add(sent.text);
      }
    }
    assertThat(lost).as("messages confirmed, but not stored").isEmpty();
    assertThat(storedAnyway).as("messages reported as not sent, but stored").isEmpty();
    distinct.removeAll(texts);
    assertThat(distinct).as("messages stored, but never published").isEmpty();
  }

  /**
   * Checks that no message is stored twice, and that the messages of each thread are stored in
   * order.
   */
  static void assertStoredOnceInOrder(List<String> stored) {
    Map<String, Integer> last = new TreeMap<>();
    for (String text : stored) {
      int dash = text.lastIndexOf('-');
      int number = Integer.parseInt(text.substring(dash + 1));
      Integer before = last.put(text.substring(0, dash), number);
      assertThat(before == null ? -1 : before)
          .as("number of the message that was stored before %s", text)
          .isLessThan(number);
    }
  }
}
