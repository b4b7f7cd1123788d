package io.floatvalve.benchmarks.ways;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FiguresTest {
  private static final Row ROW = Row.all(0).get(0);

  @Test
  void theRatio_isTheMedianOfTheRounds_andNotThatOfTheMedians() {
    var figures =
        new Figures(
            ROW,
            runs(500, 1_800, 3_000),
            runs(1_000, 2_000, 10_000),
            runs(900, 2_000, 11_000),
            null,
            null);

    assertThat(figures.cells())
        .startsWith("1,800 | 2,000 | **0.50** | 0.30 to 0.90 | 0.90 to 1.10 |");
  }

  @Test
  void aColdJvm_hasItsRate_fromTheFirstSecondWithFourFifthsOfIt() {
    Result reaches = cold(0, 0, 0, 100, 300, 550, 800, 1_050);
    Result staysSlow = cold(0, 100, 200, 300, 400, 500, 600, 700, 800);

    var figures = new Figures(ROW, runs(1_000), runs(1_000), runs(1_000), reaches, staysSlow);

    assertThat(figures.coldCells()).isEqualTo("0.5 s | > 1.0 s");
  }

  private static List<Result> runs(int... rates) {
    return Arrays.stream(rates)
        .mapToObj(rate -> new Result(rate, 1, rate, 0, Map.of("main", 1L), List.of()))
        .toList();
  }

  private static Result cold(Integer... counts) {
    return new Result(1, 1, 1, 1, Map.of(), List.of(counts));
  }
}
