package io.floatvalve.internal.spi.start;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(20)
class StartupWaitTest {
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  @Test
  void await_endsAfterItsLimitOrAnInterrupt() {
    StartupWait first = new StartupWait(Duration.ofMillis(10));
    assertThat(first.await(done)).isFalse();
    assertThat(done).isDone();

    // The interrupt must end the wait, which would otherwise take a day.
    StartupWait waitForADay = new StartupWait(Duration.ofDays(1));
    Thread.currentThread().interrupt();
    assertThat(waitForADay.await(new CompletableFuture<>())).isFalse();
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void exceptionForARefusal_containsTheReasonOfTheBroker() {
    done.completeExceptionally(
        new BrokerException(BrokerException.Kind.NOT_FOUND, "no queue 'orders'", null));

    assertThatThrownBy(() -> new StartupWait().await(done))
        .isInstanceOf(BrokerException.class)
        .hasMessage("no queue 'orders'");
  }
}
