package io.floatvalve.pulsar.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A consumer whose connections each end after a minute. */
final class ConnectionStateTest {
  private final ConnectionState state = new ConnectionState();
  private long now = 1;
  private long lastArrival;
  private long lastLoss;

  private void liveAMinuteAndReconnect(CompletableFuture<?> response) {
    for (int second = 0; second < 60; second++) {
      check(true);
      state.probeIfDue(now, () -> response);
    }
    lastLoss++;
    check(false);
    check(true);
  }

  private void check(boolean connected) {
    now += TimeUnit.SECONDS.toNanos(1);
    boolean unused = state.detectLoss(connected, lastLoss, lastArrival, now);
  }

  @Test
  void idleConsumer_staysUp() {
    state.handleSubscribed(lastLoss, now);
    for (int i = 0; i < 10; i++) {
      liveAMinuteAndReconnect(CompletableFuture.completedFuture(true));
      assertThat(state.isUp()).isTrue();
    }
  }

  @Test
  void cloggedConnections_meanDownFromTheThirdLoss_untilAMessageArrives() {
    state.handleSubscribed(lastLoss, now);
    liveAMinuteAndReconnect(new CompletableFuture<>());
    liveAMinuteAndReconnect(new CompletableFuture<>());
    assertThat(state.isUp()).isTrue();

    liveAMinuteAndReconnect(new CompletableFuture<>());
    assertThat(state.isUp()).isFalse();

    lastArrival = now + 1;
    check(true);
    assertThat(state.isUp()).isTrue();
  }
}
