package io.floatvalve.internal.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
final class CallbackCeilingTest {
  private static final long HEAP = 1 << 20;
  private static final long HOUR = TimeUnit.HOURS.toNanos(1);

  private final CallbackBacklog backlog = new CallbackBacklog(HEAP, HEAP);

  @BeforeEach
  void waitInVainAtTheCeiling() {
    backlog.add(0, false);
    backlog.add(HEAP, true);
    assertThat(backlog.awaitSpace(1_000_000)).isFalse();
  }

  @Test
  void whileNoCallbackEnds_furtherCallersAreRejectedAtOnce() {
    assertThat(backlog.awaitSpace(HOUR)).isFalse();
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void afterACallbackHasEnded_callersWaitAgain() {
    backlog.remove(0, false);
    CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS)
        .execute(() -> backlog.remove(HEAP, true));

    assertThat(backlog.awaitSpace(HOUR)).isTrue();
  }
}
