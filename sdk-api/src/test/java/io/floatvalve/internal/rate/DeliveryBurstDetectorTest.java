package io.floatvalve.internal.rate;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DeliveryBurstDetectorTest {
  private static final long MILLI = 1_000_000;

  @ParameterizedTest
  @CsvSource({
    "a quota, true, 900, 1, 5000, true",
    "slow handlers, false, 900, 1, 5000, false",
    "a distant broker, true, 200, 1, 5000, false",
    "a publisher whose clock is late, true, 900, 100, 5000, false",
    "a publisher that sends bursts, true, 900, 1, 10, false"
  })
  void onlyOldBurstsAfterAnIdleTime_wereHeldBack(
      String cause, boolean idle, long pause, long gap, long age, boolean heldBack) {
    DeliveryBurstDetector pauses = new DeliveryBurstDetector(0);
    pauses.tick(pause * MILLI, idle, 0);
    pauses.wasHeldBack(pause * MILLI, (pause - age) * MILLI);

    long second = (pause + gap) * MILLI;

    assertThat(pauses.wasHeldBack(second, second - age * MILLI)).as(cause).isEqualTo(heldBack);
  }

  @ParameterizedTest
  @CsvSource({"290, false", "310, true"})
  void idleTime_lastsBeyondTheLastTick(long pause, boolean heldBack) {
    DeliveryBurstDetector pauses = new DeliveryBurstDetector(0);
    pauses.tick(100 * MILLI, true, 0);
    pauses.wasHeldBack(pause * MILLI, -5_000 * MILLI);

    assertThat(pauses.wasHeldBack(pause * MILLI, -5_000 * MILLI)).isEqualTo(heldBack);
  }

  @ParameterizedTest
  @CsvSource({"the own prefetch, 550, false", "a quota, 900, true"})
  void farAway_onlyAPauseBeyondTheRoundTrip_counts(String cause, long pause, boolean heldBack) {
    DeliveryBurstDetector pauses = new DeliveryBurstDetector(0);
    pauses.tick(pause * MILLI, true, 500 * MILLI);
    pauses.wasHeldBack(pause * MILLI, -5_000 * MILLI);

    assertThat(pauses.wasHeldBack(pause * MILLI, -5_000 * MILLI)).as(cause).isEqualTo(heldBack);
  }
}
