package io.floatvalve.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A row can fail although this code and the release have the same figures. */
final class PlainClientRuleTest {
  @ParameterizedTest
  @CsvSource({
    "rabbit/consume/retries, TIME, 6000, 3000, 0, Behind the plain client: 0",
    "rabbit/consume/retries, TIME, 6100, 3000, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/consume/retries, LOST, 250, 250, 0, Behind the plain client: 0",
    "rabbit/consume/retries, LOST, 251, 250, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/consume/retries, CRASHES, 1, 0, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/consume/retries, STANDSTILL, 6000, 300, 0, Behind the plain client: 0",
    "rabbit/quorum/pull/light/near/heap-1gb/handover, STANDSTILL, 6000, 300, 1, BEHIND THE PLAIN",
    "rabbit/consume/retries, CPU, 9000, 3000, 0, Behind the plain client: 0",
    "pulsar/publish/all-different-keys, TIME, 9000, 3000, 0, known price: Floatvalve ends a batch",
    "pulsar/publish/all-different-keys, TIME, 90000, 3000, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/consume/failing-batches-fixed-cost, TIME, 28000, 3000, 0, known price: a failed batch",
    "rabbit/consume/failing-batches-fixed-cost, TIME, 35000, 3000, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/consume/pull-far-restarts, TIME, 50000, 10000, 0, known price: counting crashes",
    "rabbit/consume/pull-far-restarts, TIME, 65000, 10000, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/quorum/pull/small/far/heap-1gb/kills, TIME, 25000, 10000, 0, price: counting crashes",
    "rabbit/quorum/pull/small/far/heap-1gb/kills, TIME, 35000, 10000, 1, BEHIND THE PLAIN CLIENT",
    "rabbit/classic/pull/small/far/heap-1gb/restarts, TIME, 25000, 10000, 1, BEHIND THE PLAIN",
    "rabbit/quorum/pull/small/near/heap-1gb/restarts, TIME, 25000, 10000, 1, BEHIND THE PLAIN",
    "rabbit/quorum/batches/small/far/heap-1gb/restarts, TIME, 25000, 10000, 1, BEHIND THE PLAIN",
    "pulsar/publish/all-different-keys, LOST, 1, 0, 1, BEHIND THE PLAIN CLIENT"
  })
  void row_failsIfItIsBehindThePlainClient(
      String row, Figure figure, long ours, long plain, int exitCode, String text) {
    Summary summary = measure(row, Map.of(figure, ours), Map.of(figure, plain));

    assertThat(summary.exitCode()).isEqualTo(exitCode);
    assertThat(summary.text(false)).contains(text);
    assertThat(summary.rows().get(0).runs())
        .filteredOn(run -> run.contender() == Contender.PLAIN_CLIENT)
        .hasSize(exitCode == 0 ? 1 : 3);
  }

  @Test
  void plainClientThatGivesUp_setsNoTime() {
    Summary summary =
        measure(
            "pulsar/publish/list-quota",
            Map.of(Figure.NOT_CONFIRMED, 0L, Figure.TIME, 40_000L),
            Map.of(Figure.NOT_CONFIRMED, 200L, Figure.TIME, 10_000L));

    assertThat(summary.exitCode()).isZero();
  }

  private static Summary measure(String row, Map<Figure, Long> ours, Map<Figure, Long> plain) {
    RowResults results = new RowResults(Rows.named(row), RowResults.RUNS);
    while (!results.nextRuns().isEmpty()) {
      for (Contender each : results.nextRuns()) {
        results.add(
            new Run(each, each == Contender.PLAIN_CLIENT ? plain : ours, false, Path.of("log")));
      }
    }
    return new Summary("release", List.of(results));
  }
}
