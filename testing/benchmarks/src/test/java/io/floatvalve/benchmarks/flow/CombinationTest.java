package io.floatvalve.benchmarks.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

final class CombinationTest {
  @Test
  void matrix_containsEachPossiblePair() {
    List<Combination> matrix = Combination.pairwise(7);

    int allPairs = 7 * 10 + 7 * 8 + 7 * 5 + 10 * 8 + 10 * 5 + 8 * 5;
    assertThat(matrix.stream().flatMap(each -> each.pairs().stream()).distinct())
        .hasSize(allPairs - 2)
        .doesNotContain("ORDERED FAILING_KEY", "STREAM SECOND_CONSUMER");
    assertThat(matrix).hasSizeLessThan(100);
  }

  @Test
  void seed_decidesTheMatrix() {
    assertThat(Combination.pairwise(1))
        .isEqualTo(Combination.pairwise(1))
        .isNotEqualTo(Combination.pairwise(2));
  }
}
