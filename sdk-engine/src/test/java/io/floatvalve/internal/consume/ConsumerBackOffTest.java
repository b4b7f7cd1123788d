package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.internal.consume.FakeConsumeBroker.Sent;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests of where messages wait after an outage failure, and of what a consumer receives in an
 * outage.
 */
final class ConsumerBackOffTest extends ConsumerFixture {
  enum Obstacle {
    RETRY_NOT_STORED,
    RETRY_TOO_LARGE,
    POLICY_DELETES_RETRIES
  }

  private final Queue<Integer> calls = new ConcurrentLinkedQueue<>();
  private final Queue<Integer> attempts = new ConcurrentLinkedQueue<>();

  private ConsumerBuilder<byte[]> backingOff() {
    return consumer().concurrency(1).backOffOn(ConnectException.class);
  }

  private void failFirstCalls(int count, Delivery<?> delivery) throws ConnectException {
    calls.add(id(delivery));
    attempts.add(delivery.attempt());
    if (calls.size() <= count) {
      throw new ConnectException("caused by the test");
    }
  }

  private void failForAnHour(Delivery<?> delivery) throws ConnectException {
    delivery.retryAfter(Duration.ofHours(1));
    failFirstCalls(1, delivery);
  }

  @Test
  void outageFailure_republishesTheMessage_andUsesNoAttempt() {
    broker.attemptsHeader = 2;
    broker.publish(1);

    backingOff().start(delivery -> failFirstCalls(1, delivery));

    awaitAcked(1);
    assertThat(broker.copies())
        .singleElement()
        .satisfies(
            sent -> {
              assertThat(sent.copy().attempts()).isEqualTo(2);
              assertThat(sent.copy().outageFailure()).isNotNull();
            });
  }

  @ParameterizedTest
  @EnumSource
  void outageFailure_waitsInMemory_ifTheRetryCannotBeStored_andUsesNoAttempt(Obstacle obstacle) {
    broker.refusesRetries = obstacle == Obstacle.RETRY_NOT_STORED;
    broker.copiesTooLarge = obstacle == Obstacle.RETRY_TOO_LARGE;
    broker.mayDeleteRetries = obstacle == Obstacle.POLICY_DELETES_RETRIES;
    broker.publish(1);

    backingOff().start(delivery -> failFirstCalls(2, delivery));

    awaitAcked(1);
    assertThat(attempts).containsExactly(1, 1, 1);
    assertThat(broker.requeued()).isEmpty();
  }

  @Test
  void outageFailure_keepsTheMessageAheadOfTheRestOfItsKey() {
    broker.publish(3, 10, id -> "k");

    backingOff().orderedBy(Message::key).start(delivery -> failFirstCalls(2, delivery));

    awaitAcked(3);
    assertThat(calls).containsExactly(0, 0, 0, 1, 2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "1f", "1f@", "@1", "xyz@1", "1f@99999999999999999999"})
  void unreadableOutageFailureHeader_isIgnored(String header) {
    broker.refusalHeader = header;
    broker.publish(1);

    backingOff().start(delivery -> failFirstCalls(0, delivery));

    awaitAcked(1);
    assertThat(attempts).containsExactly(1);
    assertThat(broker.copies()).isEmpty();
  }

  @Test
  void outageFailureWithRetryAfter_pausesAllCalls() {
    broker.publish(3);

    backingOff().start(this::failForAnHour);

    await().atMost(LIMIT).until(() -> broker.channel().isPaused() || calls.size() > 1);
    assertThat(calls).containsExactly(0);
  }

  @Test
  void lastingOutage_asksForOneMessage_andPausesTheChannel() {
    broker.publish(100);

    backingOff().concurrency(4).start(delivery -> failFirstCalls(100, delivery));

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> {
              assertThat(broker.channel().isPaused()).isTrue();
              assertThat(broker.channel().prefetchChanges()).endsWith(1);
              assertThat(broker.channel().unacknowledgedLimit()).isEqualTo(1);
            });
  }

  @Test
  void backOff_movesPrefetchedMessagesToTheRetryQueue_onlyAfterUnsubscribing() {
    broker.publish(5);
    backingOff().prefetch(5).start(this::failForAnHour);
    awaitAcked(1);
    await().atMost(LIMIT).until(() -> broker.channel().requeueCalls() >= 2);
    assertThat(broker.copies()).extracting(Sent::id).containsExactly(0);

    broker.unsubscribesInPause = true;

    awaitAcked(5);
    assertThat(calls).containsExactly(0);
    assertThat(broker.copies()).extracting(Sent::id).containsExactlyInAnyOrderElementsOf(upTo(5));
    assertThat(broker.copies()).extracting(sent -> sent.copy().attempts()).containsOnly(0);
  }
}
