package io.floatvalve.simulation.against;

import static io.floatvalve.simulation.against.Figure.DEAD;
import static io.floatvalve.simulation.against.Figure.FAILED_RUN;
import static io.floatvalve.simulation.against.Figure.OVER_THE_LIMIT;
import static io.floatvalve.simulation.against.Figure.REJECTED;
import static io.floatvalve.simulation.against.Figure.WAIT_P95;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.simulation.against.Comparison.Pair;
import io.floatvalve.simulation.against.Comparison.Verdict;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The verdicts of {@code search --against}. */
final class ComparisonTest {
  @ParameterizedTest
  @CsvSource({
    "WAIT_P95, 10, 16, SAME",
    "WAIT_P95, 10, 16.1, WORSE",
    "WAIT_P95, 16.1, 10, BETTER",
    "WAIT_P95, 0.01, 0.9, SAME",
    "CONFIRM_P95, 0.01, 0.9, WORSE",
    "DEAD, 0, 1, WORSE",
    "LOST, 20, 21, WORSE",
    "STUCK, 1, 0, BETTER",
    "REJECTED, 0, 1, WORSE",
    "REJECTED, 1, 0, LEFT_OUT"
  })
  void figure_differsOnlyBeyondItsMargin(
      Figure figure, double before, double now, Verdict verdict) {
    Pair pair = pair(figure, before, now);

    assertThat(compare(pair, pair, pair).verdict()).isEqualTo(verdict);
  }

  @Test
  void difference_countsOnlyIfItHoldsWithEachSchedule() {
    Pair worse = pair(WAIT_P95, 1, 9);

    assertThat(compare(worse, worse, pair(WAIT_P95, 1, 1)).verdict()).isEqualTo(Verdict.SAME);
    assertThat(compare(worse, pair(WAIT_P95, 9, 1)).verdict()).isEqualTo(Verdict.SAME);
    assertThat(compare(worse, worse, pair(DEAD, 0, 9)).verdict()).isEqualTo(Verdict.SAME);
  }

  @Test
  void furtherSchedules_runOnlyWhileAFigureDiffers() {
    Pair worse = pair(WAIT_P95, 1, 9);

    assertThat(compare().needsAnotherSchedule()).isTrue();
    assertThat(compare(worse, worse).needsAnotherSchedule()).isTrue();
    assertThat(compare(worse, worse, worse).needsAnotherSchedule()).isFalse();
    assertThat(compare(pair(WAIT_P95, 1, 1)).needsAnotherSchedule()).isFalse();
    assertThat(compare(pair(REJECTED, 1, 0)).needsAnotherSchedule()).isFalse();
  }

  @Test
  void mostImportantFigure_givesTheVerdict_andTheOthersAreNamedToo() {
    Run exceeds = new Run(Map.of(OVER_THE_LIMIT, 400.0, WAIT_P95, 2.0), "");
    Pair pair = new Pair(exceeds, new Run(Map.of(WAIT_P95, 20.25), ""));

    Comparison comparison = compare(pair, pair, pair);

    assertThat(comparison.verdict()).isEqualTo(Verdict.BETTER);
    assertThat(comparison.differences()).isEqualTo("over the limit 400 -> 0; p95 2 -> 20.3");
  }

  @Test
  void failedRun_isWorseAlthoughItHasNoOtherFigure_andSaysWhy() {
    Run failed = Run.ofLine(new Run(Map.of(FAILED_RUN, 1.0), "a | b\nc").toLine());
    Pair pair = new Pair(new Run(Map.of(WAIT_P95, 9.0), ""), failed);

    Comparison comparison = compare(pair, pair, pair);

    assertThat(comparison.verdict()).isEqualTo(Verdict.WORSE);
    assertThat(comparison.differences()).startsWith("failed runs 0 -> 1 (a | b c)");
    assertThat(compare(new Pair(failed, failed)).failsOnBoth()).isTrue();
  }

  @Test
  void summary_countsOnlyTheServicesThatRanOnBothSides() {
    var verdicts = List.of(Verdict.WORSE, Verdict.SAME, Verdict.WORSE, Verdict.LEFT_OUT);

    assertThat(Against.summary(verdicts, "v1"))
        .startsWith("Of 3 services, 2 are worse than in v1, and 0 are better. 1 ");
  }

  @ParameterizedTest
  @CsvSource({"1.0, 0, 10", "0.5, 90, 20"})
  void excess_isWhatTenPeriodsHaveBeyondTheLimitAndOneBatch(
      double interval, double excess, double busiest) {
    Limit.Use use = new Limit.Use(new Limit(Limit.Kind.SECOND, 10));
    for (int i = 0; i < 40; i++) {
      use.add(i * interval, Collections.nCopies(10, Message.of(new byte[1])));
    }

    assertThat(use.excess()).isEqualTo(excess);
    assertThat(use.busiestPeriod()).isEqualTo(busiest);
  }

  private static Pair pair(Figure figure, double before, double now) {
    return new Pair(new Run(Map.of(figure, before), ""), new Run(Map.of(figure, now), ""));
  }

  private static Comparison compare(Pair... schedules) {
    Comparison comparison = new Comparison();
    List.of(schedules).forEach(comparison::add);
    return comparison;
  }
}
