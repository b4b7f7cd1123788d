package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SlowFailuresTest {
  private final SlowFailures failures = new SlowFailures();

  @Test
  void slowFailures_stayOutOfBatches_untilEightHaveSucceeded() {
    failures.failed(2_000_000_000);

    for (int i = 0; i < 8; i++) {
      assertThat(failures.wouldHoldUp(100)).isTrue();
      failures.succeeded();
    }

    assertThat(failures.wouldHoldUp(100)).isFalse();
  }

  @Test
  void failures_countAsSlow_untilTheyAreKnownToBeQuick() {
    assertThat(failures.wouldHoldUp(100)).isTrue();

    for (int i = 0; i < 7; i++) {
      failures.failed(1_000_000);
    }

    assertThat(failures.wouldHoldUp(100)).isFalse();
  }
}
