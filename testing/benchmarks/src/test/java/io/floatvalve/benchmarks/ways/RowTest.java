package io.floatvalve.benchmarks.ways;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.List;
import org.junit.jupiter.api.Test;

class RowTest {
  private static final List<Row> USUAL = Row.all(0, 1);

  @Test
  void aSeed_alwaysGivesTheSameLoads_withinAQuarterOfTheUsualOnes() {
    List<Row> drawn = Row.all(7, 1);

    assertThat(drawn).isEqualTo(Row.all(7, 1)).isNotEqualTo(Row.all(8, 1));
    for (int i = 0; i < drawn.size(); i++) {
      Row.Load load = drawn.get(i).load();
      Row.Load usual = USUAL.get(i).load();
      assertThat(load.bytes()).isCloseTo(usual.bytes(), withinPercentage(25));
      assertThat(load.messages()).isCloseTo(usual.messages(), withinPercentage(25));
    }
  }

  @Test
  void texts_selectEachMatchingRowOnce() {
    assertThat(Row.select(USUAL, List.of("pull-rabbit", "pull-rabbit-far", "retry-pulsar-large")))
        .extracting(Row::name)
        .containsExactly(
            "pull-rabbit-small", "pull-rabbit-large", "pull-rabbit-far", "retry-pulsar-large");
    assertThat(Row.select(USUAL, List.of())).isEqualTo(USUAL);
  }

  @Test
  void aTextThatMatchesNoRow_throws() {
    assertThatThrownBy(() -> Row.select(USUAL, List.of("pull", "request-pulsar")))
        .hasMessageContaining("'request-pulsar'");
  }

  @Test
  void theFullNameOfARow_selectsNoOther() {
    for (Row row : USUAL) {
      assertThat(Row.select(USUAL, List.of(row.name()))).containsExactly(row);
    }
  }
}
