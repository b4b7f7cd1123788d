package io.floatvalve.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SummaryTest {
  private final RowResults results =
      new RowResults(Rows.named("rabbit/consume/failing-key"), RowResults.RUNS);
  private final Summary summary = new Summary("release", List.of(results));

  /** Each case has as many values as the row must ask for. */
  @ParameterizedTest
  @CsvSource({
    "TIME, 3000, 3300, 0, ",
    "TIME, 3000 4100 3000, 4000 4000 4000, 0, ",
    "TIME, 3000 3100 3000 3300 3000, 4000 4400 4000 4000 3200, 0, ",
    "TIME, 3000 3100 3000 3300 3000, 4000 4400 4000 4000 4100, 1, WORSE",
    "CONNECTIONS, 98 90 95 97 93, 3 3 3 3 3, 0, better",
    "NOT_CONFIRMED, 0 0 0 0 0, 1 1 1 1 1, 1, WORSE",
    "LOST, 0 0 0 0 0, 1 0 0 0 0, 1, WORSE"
  })
  void figure_isPrintedOnlyIfItDiffersBeyondTheNoise(
      Figure figure, String release, String current, int exitCode, String verdict) {
    measure(figure, release, current);

    assertThat(summary.exitCode()).isEqualTo(exitCode);
    if (verdict == null) {
      assertThat(summary.text(false)).doesNotContain(results.row.name);
    } else {
      assertThat(summary.text(false).lines().filter(line -> line.contains(results.row.name)))
          .singleElement()
          .asString()
          .contains(figure.title, verdict);
    }
  }

  @Test
  void finishingWhatTheReleaseGaveUp_mayTakeLonger() {
    var gaveUp = Map.of(Figure.NOT_CONFIRMED, 200L, Figure.TIME, 20_000L);
    var finished = Map.of(Figure.NOT_CONFIRMED, 0L, Figure.TIME, 40_000L);
    results.add(new Run(Contender.RELEASE, gaveUp, false, Path.of("log")));
    results.add(new Run(Contender.THIS_CODE, finished, false, Path.of("log")));

    assertThat(summary.exitCode()).isZero();
    assertThat(summary.text(false)).contains("not confirmed").doesNotContain(Figure.TIME.title);
  }

  @Test
  void lossThatTheReleaseHasToo_isNamed() {
    measure(Figure.LOST, "7", "7");

    assertThat(summary.exitCode()).isZero();
    assertThat(summary.text(false)).contains("'lost' is 7 with this code");
  }

  @Test
  void serviceThatFailsOnBothSides_isNoSuccess() {
    for (Contender each : results.nextRuns()) {
      results.add(new Run(each, Map.of(Figure.CRASHES, 1L), true, Path.of("service.log")));
    }

    assertThat(summary.exitCode()).isEqualTo(2);
    assertThat(summary.text(false)).contains("service.log");
  }

  private void measure(Figure figure, String release, String current) {
    Map<Contender, Iterator<Long>> values =
        Map.of(Contender.RELEASE, numbers(release), Contender.THIS_CODE, numbers(current));
    results.add(new Run(Contender.PLAIN_CLIENT, Map.of(), false, Path.of("log")));
    while (!results.nextRuns().isEmpty()) {
      for (Contender each : results.nextRuns()) {
        results.add(new Run(each, Map.of(figure, values.get(each).next()), false, Path.of("log")));
      }
    }
    assertThat(values.values()).noneMatch(Iterator::hasNext);
  }

  private static Iterator<Long> numbers(String text) {
    return Pattern.compile(" ").splitAsStream(text).map(Long::valueOf).iterator();
  }
}
