package io.floatvalve.benchmarks.ways;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class WarmUpTest {
  @Test
  void aWarmUp_endsWithTheFirstRunInWhichTheCompilersAreQuiet() throws Exception {
    Queue<Double> shares = new ArrayDeque<>(List.of(1.3, 0.9, 0.4, 0.05, 0.03));

    assertThat(WarmUp.repeat(() -> compiling(shares.remove()))).isTrue();
    assertThat(shares).containsExactly(0.03);
  }

  @Test
  void compilersThatStayBusy_areReported() throws Exception {
    assertThat(WarmUp.repeat(() -> compiling(0.5))).isFalse();
  }

  private static Result compiling(double share) {
    return new Result(100, 1, 100, share, Map.of(), List.of());
  }
}
