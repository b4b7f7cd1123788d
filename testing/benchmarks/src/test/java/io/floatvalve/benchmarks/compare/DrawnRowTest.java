package io.floatvalve.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class DrawnRowTest {
  private static final List<DrawnRow> DRAWN = DrawnRow.draw(1);

  @Test
  void seed_decidesTheRows() {
    assertThat(DRAWN).hasSize(20).isEqualTo(DrawnRow.draw(1)).isNotEqualTo(DrawnRow.draw(2));
  }

  @Test
  void rows_spreadOverTheDimensions() {
    assertThat(DRAWN).extracting(DrawnRow::source).contains(DrawnRow.Source.values());
    assertThat(DRAWN).extracting(DrawnRow::use).contains(DrawnRow.Use.values());
    assertThat(DRAWN).extracting(DrawnRow::work).contains(DrawnRow.Work.values());
    assertThat(DRAWN).extracting(DrawnRow::place).contains(DrawnRow.Place.values());
    assertThat(DRAWN).extracting(DrawnRow::life).contains(DrawnRow.Life.values());
  }

  @Test
  void name_isEnoughToFindTheRow() {
    for (DrawnRow each : DRAWN) {
      Row row = each.toRow();

      assertThat(Rows.matching(Rows.all(), row.name))
          .singleElement()
          .usingRecursiveComparison()
          .ignoringFields("plannedMillis")
          .isEqualTo(row);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "pulsar/topic/pull/small/near/heap-1gb/alarm",
        "pulsar/quorum/pull/small/near/heap-1gb/stall",
        "rabbit/quorum/pull/tiny/near/heap-1gb/stall",
        "rabbit/quorum/ordered/small/near/heap-1gb/handover",
        "rabbit/quorum/pull"
      })
  void impossibleName_matchesNothing(String name) {
    assertThat(Rows.matching(Rows.all(), name)).isEmpty();
  }
}
