package io.floatvalve.faults.soak;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

class GrowthTest {
  @Test
  void growthDuringTheWarmUp_isAllowed() {
    assertThat(violations(i -> new Growth.Level(Math.min(i, 10) * 5, Math.min(i, 10) * 5)))
        .isEmpty();
  }

  @Test
  void slowGrowthOfHeapOrThreads_isReported() {
    assertThat(violations(i -> new Growth.Level(50 + i * 0.25, 30)))
        .containsExactly("the heap has grown by 5.0 MB");
    assertThat(violations(i -> new Growth.Level(50, 30 + i * 0.5)))
        .containsExactly("10 more threads run");
  }

  private static List<String> violations(IntFunction<Growth.Level> level) {
    Growth growth = new Growth(40);
    for (int i = 0; i < 40; i++) {
      growth.add(level.apply(i));
    }
    return growth.violations();
  }
}
