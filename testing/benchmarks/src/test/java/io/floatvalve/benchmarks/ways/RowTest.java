package io.floatvalve.benchmarks.ways;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.List;
import org.junit.jupiter.api.Test;

class RowTest {
  private static final List<Row> USUAL = Row.all(0);

  @Test
  void aSeed_alwaysGivesTheSameLoads_withinAQuarterOfTheUsualOnes() {
    List<Row> drawn = Row.all(7);

    assertThat(drawn).isEqualTo(Row.all(7)).isNotEqualTo(Row.all(8));
    for (int i = 0; i < drawn.size(); i++) {
      Row.Load load = drawn.get(i).load();
      Row.Load usual = USUAL.get(i).load();
      assertThat(load.bytes()).isCloseTo(usual.bytes(), withinPercentage(25));
    }
  }

  @Test
  void texts_selectEachMatchingRowOnce() {
    assertThat(
            Row.select(USUAL, List.of("replay-rabbit", "replay-rabbit-far", "start-rabbit-large")))
        .extracting(Row::name)
        .containsExactly("replay-rabbit-small", "start-rabbit-large", "replay-rabbit-far");
    assertThat(Row.select(USUAL, List.of())).isEqualTo(USUAL);
  }

  @Test
  void eachWayThatTheManualLeavesOut_exists() {
    assertThat(Ways.ALL.stream().map(Way::name))
        .containsAll(Ways.ON_REQUEST.stream().filter(name -> !name.endsWith("virtual")).toList());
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
