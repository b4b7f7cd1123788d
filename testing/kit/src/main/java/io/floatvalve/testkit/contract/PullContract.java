package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.GRACE;
import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.inBackground;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static io.floatvalve.testkit.contract.Waits.poll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.floatvalve.Delivery;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Consumers that the application polls. */
interface PullContract {

  @Test
  default void poll_returnsEachMessageOnce_onManyThreads(Fixture fixture) throws Exception {
    fixture.publish("m", 500);
    Queue<String> got = new ConcurrentLinkedQueue<>();
    PullConsumer<String> consumer = fixture.consumer().pull();
    Callable<Boolean> pollAll =
        () -> {
          boolean allAcknowledged = true;
          while (got.size() < 500) {
            Delivery<String> next = consumer.poll(Duration.ofMillis(200));
            if (next != null) {
              got.add(next.value());
              allAcknowledged &= next.ack();
            }
          }
          return allAcknowledged;
        };

    List<Future<Boolean>> threads =
        IntStream.range(0, 4).mapToObj(i -> inBackground(pollAll)).toList();

    for (Future<Boolean> each : threads) {
      assertThat(outcome(each)).isTrue();
    }
    assertThat(got).containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 500));
    assertThat(fixture.consumerMetrics().acknowledged()).isEqualTo(500);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void poll_waitsForAMessageOrTheTimeout(Fixture fixture) throws Exception {
    PullConsumer<String> consumer = fixture.consumer().pull();

    assertThat(consumer.poll(Duration.ZERO)).isNull();
    long began = System.nanoTime();
    assertThat(consumer.poll(Duration.ofMillis(300))).isNull();
    Duration waited = Duration.ofNanos(System.nanoTime() - began);

    assertThat(waited).isBetween(Duration.ofMillis(300), GRACE);
    Future<Delivery<String>> next = inBackground(() -> poll(consumer));
    fixture.publish("m", 1);
    assertThat(outcome(next).ack()).isTrue();
  }

  @Test
  default void poll_throws_ifItsThreadIsInterrupted(Fixture fixture) throws Exception {
    PullConsumer<String> consumer = fixture.consumer().pull();

    Thread.currentThread().interrupt();

    assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> consumer.poll(LIMIT));
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  @AllBrokerVersions
  default void receivedMessage_canBeRetriedAndRejected(Fixture fixture) throws Exception {
    fixture.publish("m", 2);
    PullConsumer<String> consumer = fixture.consumer().retryDelays(Duration.ofMillis(300)).pull();
    int finished = 0;
    while (finished < 2) {
      Delivery<String> next = poll(consumer);
      if (next.value().equals("m-1")) {
        assertThat(next.deadLetter("no")).isTrue();
        finished++;
      } else if (next.attempt() == 1) {
        assertThat(next.retry()).isTrue();
      } else {
        assertThat(next.attempt()).isEqualTo(2);
        assertThat(next.ack()).isTrue();
        finished++;
      }
    }

    fixture.awaitDeadLettered(1);
    assertThat(fixture.deadLetters()).hasSize(1);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void closeOfAPullConsumer_doesNotWaitForAcknowledgements(Fixture fixture)
      throws Exception {
    fixture.publish("m", 10);
    PullConsumer<String> consumer = fixture.consumer().prefetch(2).pull();
    Delivery<String> first = poll(consumer);
    Delivery<String> second = poll(consumer);
    assertThat(first.ack()).isTrue();
    Delivery<String> third = poll(consumer);
    FutureTask<Boolean> gotNothing = new FutureTask<>(() -> consumer.poll(LIMIT) == null);
    Thread waiter = new Thread(gotNothing);
    waiter.start();
    fixture.waitUntil(() -> waiter.getState() == Thread.State.TIMED_WAITING);

    long began = System.nanoTime();
    consumer.close();

    assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(GRACE);
    assertThat(gotNothing.get(GRACE.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(second.ack()).isFalse();
    assertThat(third.deadLetter("no")).isFalse();
    assertThatExceptionOfType(MessagingException.class)
        .isThrownBy(() -> consumer.poll(Duration.ZERO))
        .withMessageContaining("closed");
    List<String> left = new ArrayList<>(TestMessages.texts("m", 10));
    left.remove(first.value());
    assertThat(fixture.consumeRemaining(9)).containsExactlyInAnyOrderElementsOf(left);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  default void closeOfAPullConsumer_waitsForItsRetriesAndDeadLetters(Fixture fixture)
      throws Exception {
    fixture.publish("m", 20);
    List<Delivery<String>> held = new ArrayList<>();
    try (PullConsumer<String> consumer =
        fixture.consumer().prefetch(20).deadLetter(fixture.deadLetterDestination()).pull()) {
      while (held.size() < 20) {
        held.add(poll(consumer));
      }
      held.subList(0, 19).forEach(each -> each.deadLetter("unknown customer"));
      held.get(19).retryAfter(Duration.ofMillis(100));
    }

    assertThat(fixture.deadLetters()).hasSize(19);
    try (PullConsumer<String> next = fixture.consumer().pull()) {
      Delivery<String> again = poll(next);
      assertThat(again.value()).isEqualTo(held.get(19).value());
      assertThat(again.attempt()).isEqualTo(2);
      assertThat(again.ack()).isTrue();
    }
  }

  @Test
  @AllBrokerVersions
  default void pauseOfAPullConsumer_stillAcceptsAcknowledgements(Fixture fixture) throws Exception {
    fixture.publish("m", 5);
    PullConsumer<String> consumer = fixture.consumer().prefetch(2).pull();
    Delivery<String> first = poll(consumer);
    Delivery<String> second = poll(consumer);

    assertThat(consumer.pause(LIMIT)).isTrue();

    assertThat(first.ack()).isTrue();
    assertThat(second.ack()).isTrue();
    fixture.waitUntil(fixture::keepsWhatItShouldInPause);
    assertThat(consumer.poll(Duration.ZERO)).isNull();
    consumer.close();

    fixture.awaitUnacknowledged(3);
  }
}
