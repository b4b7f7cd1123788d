package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import org.junit.jupiter.api.Test;

final class HandlerSpeedTest {
  private final HandlerSpeed speed = new HandlerSpeed();
  private long now = START;

  /** Lets 16 handlers finish this many calls, evenly spread. */
  private void finish(int calls, int callMillis) {
    for (int i = 0; i < calls; i++) {
      now += callMillis * MILLI / 16;
      speed.record(now, callMillis * MILLI, 16);
    }
  }

  private double perSecond() {
    return speed.messagesIn((double) SECOND);
  }

  @Test
  void firstCall_givesAnEstimate() {
    assertThat(speed.isKnown()).isFalse();

    finish(1, 100);

    assertThat(perSecond()).isCloseTo(160, withinPercentage(1));
  }

  @Test
  void oneSlowCallAmongMany_changesLittle() {
    finish(100, 10);
    finish(1, 200);

    for (int i = 0; i < 50; i++) {
      assertThat(perSecond()).isCloseTo(1_600, withinPercentage(10));
      finish(10, 10);
    }
  }

  @Test
  void muchFasterCalls_countAtOnce_unlessTheyAreFew() {
    finish(1, 1_000);

    finish(3, 10);
    assertThat(perSecond()).isCloseTo(16, withinPercentage(1));

    finish(30, 10);
    assertThat(perSecond()).isCloseTo(1_600, withinPercentage(1));
  }
}
