package io.floatvalve.cli.internal.latency;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.cli.internal.series.Recording;
import java.util.Map;
import java.util.function.DoubleUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class LatencyResultTest {
  @ParameterizedTest
  @ValueSource(ints = {0, 9})
  void freezeAtTheStartOrEnd_isAStall(int from) {
    LatencyResult result = tenSeconds(100, due -> due >= from && due < from + 2 ? from + 2 : due);

    assertThat(result.verdict()).isEqualTo("stalled");
    assertThat(result.notes()).contains("No message was handled for 2 s.");
  }

  @Test
  void timeBetweenRareMessages_isNoStall() {
    assertThat(tenSeconds(1, due -> due + 0.01).verdict()).isEqualTo("kept up");
  }

  @Test
  void stall_doesNotHideASlowBroker() {
    assertThat(tenSeconds(100, due -> 2 * due + (due > 5 ? 2 : 0)).verdict())
        .isEqualTo("saturated");
  }

  /** The function returns the second of the arrival for the second in which a message is due. */
  private static LatencyResult tenSeconds(int rate, DoubleUnaryOperator arrival) {
    Schedule schedule = new Schedule(rate, 10, 0);
    long now = 0;
    for (int i = 0; i < schedule.planned(); i++) {
      byte[] payload = schedule.send(i, Schedule.MIN_BYTES);
      now = Math.round(1e9 * arrival.applyAsDouble(schedule.dueTime(i) / 1e9));
      schedule.countOutcome(true, now);
      schedule.handled(payload, now);
    }
    return new LatencyResult(rate, schedule.end(now), new Recording(), Map.of(), 0);
  }
}
