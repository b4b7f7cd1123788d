package io.floatvalve.pulsar.internal.partition;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pulsar.client.api.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Orders of reports and messages that a test cannot demand from a broker. */
final class FailoverRoleTest {
  private final AtomicInteger queued = new AtomicInteger();
  private final AtomicLong taken = new AtomicLong();
  private final AtomicInteger redeliveries = new AtomicInteger();
  private final FailoverRole role = new FailoverRole(queued::get, taken::get);
  private final Consumer<?> consumer =
      (Consumer<?>)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {Consumer.class},
              (proxy, method, arguments) ->
                  switch (method.getName()) {
                    case "isConnected" -> true;
                    case "redeliverUnacknowledgedMessages" -> {
                      redeliveries.incrementAndGet();
                      yield queued.getAndSet(0);
                    }
                    case "getLastDisconnectedTimestamp" -> 0L;
                    default -> throw new UnsupportedOperationException(method.getName());
                  });

  @BeforeEach
  void standBy() {
    role.listener(null).becameInactive(consumer, 0);
    checkAfter(0);
  }

  @Test
  void ordinaryTakeover_handlesMessagesAtOnce_andRequestsNoRedelivery() {
    role.listener(null).becameActive(consumer, 0);
    queued.set(5);

    assertThat(role.mayReceive(consumer)).isTrue();
    taken.set(queued.getAndSet(0));
    checkAfter(60);
    assertThat(redeliveries).hasValue(0);
  }

  @Test
  void messagesThatJustOvertakeTheReport_areHandledAtOnce() {
    queued.set(5);
    role.listener(null).becameActive(consumer, 0);

    assertThat(role.mayReceive(consumer)).isTrue();
    checkAfter(60);
    assertThat(redeliveries).hasValue(0);
  }

  @Test
  void takeoverWithoutMessages_requestsOneRedelivery() {
    role.listener(null).becameActive(consumer, 0);

    checkAfter(3);
    checkAfter(60);
    assertThat(redeliveries).hasValue(1);
  }

  @Test
  void standbyWithoutMessages_staysInactive() {
    checkAfter(60);
    checkAfter(120);

    assertThat(role.state()).isEqualTo(FailoverRole.State.INACTIVE);
    assertThat(redeliveries).hasValue(0);
  }

  @Test
  void messagesFromBeforeALongPause_areNoTakeover() {
    role.listener(null).becameActive(consumer, 0);
    queued.set(5);
    checkAfter(3);
    role.listener(null).becameInactive(consumer, 0);

    checkAfter(60);
    checkAfter(120);
    assertThat(role.state()).isEqualTo(FailoverRole.State.INACTIVE);
  }

  @Test
  void unreportedTakeover_startsAgainAtTheOldestMessage() {
    checkAfter(60);
    queued.set(5);
    checkAfter(65);
    checkAfter(68);
    assertThat(role.mayReceive(consumer)).isFalse();

    checkAfter(76);
    checkAfter(79);
    assertThat(redeliveries).hasValue(1);
    assertThat(role.mayReceive(consumer)).isTrue();
  }

  private void checkAfter(int seconds) {
    role.clearOutdatedQueue(consumer, System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds));
  }
}
