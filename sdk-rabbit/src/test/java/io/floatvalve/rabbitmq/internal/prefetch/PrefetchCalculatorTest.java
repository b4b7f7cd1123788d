package io.floatvalve.rabbitmq.internal.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PrefetchCalculatorTest {
  @Test
  void prefetch_includesRunningHandlersAndUnsentAcks() {
    for (int handlers : new int[] {1, 4, 16, 100}) {
      for (int waiting : new int[] {1, 2, 64, 1_000, 10_000}) {
        int prefetch = PrefetchCalculator.prefetch(waiting, handlers);
        int batch = PrefetchCalculator.ackBatch(prefetch, handlers);

        assertThat(prefetch).isBetween(waiting + handlers + batch, waiting + handlers + batch + 1);
        assertThat(batch).isBetween(1, Math.max(1, prefetch / 5)); // well below the prefetch
      }
    }
  }

  @Test
  void prefetch_isAtMost65535() {
    assertThat(PrefetchCalculator.prefetch(100_000, 10_000)).isEqualTo(0xFFFF);
  }

  @Test
  void estimatedMessageSize_risesQuickly_andFallsSlowly() {
    assertThat(PrefetchCalculator.updatePeakBytes(0, 1_000)).isBetween(100.0, 500.0);
    assertThat(PrefetchCalculator.updatePeakBytes(1_000, 0)).isBetween(950.0, 999.0);
  }
}
