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
    pauses.tick(pause * MILLI, idle, MILLI);
    pauses.wasHeldBack(pause * MILLI, (pause - age) * MILLI);

    long second = (pause + gap) * MILLI;

    assertThat(pauses.wasHeldBack(second, second - age * MILLI)).as(cause).isEqualTo(heldBack);
  }

  @ParameterizedTest
  @CsvSource({"290, false", "310, true"})
  void idleTime_lastsBeyondTheLastTick(long pause, boolean heldBack) {
    DeliveryBurstDetector pauses = new DeliveryBurstDetector(0);
    pauses.tick(100 * MILLI, true, MILLI);
    pauses.wasHeldBack(pause * MILLI, -5_000 * MILLI);

    assertThat(pauses.wasHeldBack(pause * MILLI, -5_000 * MILLI)).isEqualTo(heldBack);
  }

  @ParameterizedTest
  @CsvSource({"the own prefetch, 550, false", "a quota, 900, true"})
  void farAway_onlyAPauseBeyondTheRoundTrip_counts(String cause, long pause, boolean heldBack) {
    assertThat(lastBurstWasHeldBack(500, 200, 50, pause)).as(cause).isEqualTo(heldBack);
  }

  @ParameterizedTest
  @CsvSource({
    "the own prefetch, 500, 20, 20, false",
    "the own prefetch beside idle partitions, 500, 20, 10, false",
    "a batch beyond the prefetch, 500, 20, 100, false",
    "the own prefetch at an unknown distance, 0, 20, 20, false",
    "a quota, 500, 20, 9, true",
    "a nearby quota beyond the prefetch, 1, 20, 50, true",
    "a nearby quota that equals the prefetch, 100, 50, 50, true"
  })
  void usedUpPrefetch_explainsEveryPause_unlessTheBrokerIsNear(
      String cause, long roundTrip, int permits, int burst, boolean heldBack) {
    for (long pause : new long[] {600, 1_000, 5_000}) {
      assertThat(lastBurstWasHeldBack(roundTrip, permits, burst, pause))
          .as("%s, with pauses of %d ms", cause, pause)
          .isEqualTo(heldBack);
    }
  }

  private static boolean lastBurstWasHeldBack(long roundTrip, int permits, int burst, long pause) {
    DeliveryBurstDetector pauses = new DeliveryBurstDetector(0);
    boolean heldBack = false;
    for (int round = 1; round <= 5; round++) {
      long now = round * pause * MILLI;
      pauses.tick(now, true, roundTrip * MILLI);
      pauses.recordPermits(permits);
      for (int i = 0; i < burst; i++) {
        heldBack = pauses.wasHeldBack(now, -5_000 * MILLI);
      }
    }
    return heldBack;
  }
}
