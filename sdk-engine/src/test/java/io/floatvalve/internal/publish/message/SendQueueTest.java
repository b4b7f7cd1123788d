package io.floatvalve.internal.publish.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SendQueueTest {
  private static final long TIMEOUT = 1_000;

  private final PendingPublish.Owner owner =
      new PendingPublish.Owner("orders", TIMEOUT, () -> 0, null, null, null);
  private final SendQueue queue = new SendQueue();

  private PendingPublish message(int bytes, long called) {
    return new PendingPublish(Message.of(new byte[bytes]), called, called, owner);
  }

  private PendingPublish toResend(int bytes, long called, long dueNanos) {
    PendingPublish pending = message(bytes, called);
    pending.failedAttempts = new FailedAttempts();
    pending.failedAttempts.nextAttemptNanos = dueNanos;
    return pending;
  }

  private List<PendingPublish> removeAll() {
    List<PendingPublish> all = new ArrayList<>();
    while (queue.first() != null) {
      all.add(queue.remove());
    }
    return all;
  }

  @Test
  void delayedMessage_isCounted_butCannotBeSentYet() {
    queue.addDelayed(toResend(60, 0, 5));

    assertThat(queue.size()).isEqualTo(1);
    assertThat(queue.bytes()).isEqualTo(60);
    assertThat(queue.first()).isNull();
  }

  @Test
  void messagesToResend_areSentFirst_inTheirOrder() {
    PendingPublish fresh = message(1, 0);
    PendingPublish first = toResend(1, 0, 5);
    PendingPublish notDue = toResend(1, 0, 6);
    PendingPublish second = toResend(1, 0, 5);
    queue.add(fresh);
    queue.addDelayed(first);
    queue.addDelayed(notDue);
    queue.addDelayed(second);

    queue.moveDelayedToFront(5);

    assertThat(removeAll()).containsExactly(first, second, fresh);
    assertThat(first.queuedNanos).isEqualTo(5);
    queue.moveDelayedToFront(6);
    assertThat(removeAll()).containsExactly(notDue);
    assertThat(queue.bytes()).isZero();
  }

  @Test
  void expiredMessages_areRemovedFromAnyPosition() {
    PendingPublish young = message(1, 9);
    PendingPublish old = message(1, 1);
    PendingPublish oldForLater = toResend(1, 2, 5_000);
    queue.add(young);
    queue.add(old);
    queue.addDelayed(oldForLater);
    List<PendingPublish> expired = new ArrayList<>();

    assertThat(queue.removeExpired(1, expired::add)).isEqualTo(TIMEOUT);
    assertThat(expired).isEmpty();
    assertThat(queue.removeExpired(TIMEOUT + 2, expired::add)).isEqualTo(7);

    assertThat(expired).containsExactly(old, oldForLater);
    assertThat(removeAll()).containsExactly(young);
    assertThat(queue.removeExpired(0, expired::add)).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void delayedMessages_areRemovedInOrder() {
    PendingPublish one = toResend(3, 0, 5);
    PendingPublish two = toResend(4, 0, 1);
    queue.addDelayed(one);
    queue.addDelayed(two);

    assertThat(queue.removeDelayed()).isSameAs(one);
    assertThat(queue.bytes()).isEqualTo(4);
    assertThat(queue.removeDelayed()).isSameAs(two);
    assertThat(queue.removeDelayed()).isNull();
    assertThat(queue.bytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void orderAndCounts_areCorrect_afterRandomOperations(long seed) {
    Random random = new Random(seed);
    // The expected content of the queue.
    List<PendingPublish> ready = new ArrayList<>();
    List<PendingPublish> delayed = new ArrayList<>();
    for (int now = 0; now < 20_000; now++) {
      switch (random.nextInt(7)) {
        case 0, 1 -> {
          PendingPublish pending = message(random.nextInt(5), now - random.nextInt(100));
          queue.add(pending);
          ready.add(pending);
        }
        case 2 -> {
          PendingPublish pending = toResend(random.nextInt(5), now, now + random.nextInt(50));
          queue.addDelayed(pending);
          delayed.add(pending);
        }
        case 3 -> {
          if (!ready.isEmpty()) {
            assertThat(queue.remove()).isSameAs(ready.remove(0));
          }
        }
        case 4 -> {
          long at = now;
          List<PendingPublish> due =
              delayed.stream()
                  .filter(p -> p.failedAttempts != null && p.failedAttempts.nextAttemptNanos <= at)
                  .toList();
          delayed.removeAll(due);
          ready.addAll(0, due);
          queue.moveDelayedToFront(now);
        }
        case 5 -> {
          List<PendingPublish> removed = new ArrayList<>();
          for (int i = random.nextInt(5); i > 0 && queue.first() != null; i--) {
            removed.add(0, queue.remove());
          }
          removed.forEach(queue::putBack);
        }
        default -> {
          long at = now + TIMEOUT - random.nextInt(100);
          List<PendingPublish> expired = new ArrayList<>();
          long unused = queue.removeExpired(at, expired::add);
          List<PendingPublish> expected = new ArrayList<>(ready);
          expected.addAll(delayed);
          expected.removeIf(p -> p.deadlineNanos > at);
          assertThat(expired).isEqualTo(expected);
          ready.removeAll(expected);
          delayed.removeAll(expected);
        }
      }
      assertThat(queue.first()).isSameAs(ready.isEmpty() ? null : ready.get(0));
      assertThat(queue.size()).isEqualTo(ready.size() + delayed.size());
      assertThat(queue.bytes())
          .isEqualTo(
              ready.stream().mapToLong(p -> p.bytes).sum()
                  + delayed.stream().mapToLong(p -> p.bytes).sum());
    }
    List<PendingPublish> all = new ArrayList<>();
    queue.addAllTo(all);
    ready.addAll(delayed);
    assertThat(all).isEqualTo(ready);
  }
}
