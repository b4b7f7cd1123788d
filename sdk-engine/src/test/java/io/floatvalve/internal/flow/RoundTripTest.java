package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class RoundTripTest {
  private static final long SECOND = 1_000_000_000;
  private static final long START = 77 * SECOND;
  private static final int RECEIVED = 500;

  private final RoundTrip roundTrip = new RoundTrip(START);

  private long estimateAfter(long... measurements) {
    for (long each : measurements) {
      roundTrip.measured(START, RECEIVED, each);
    }
    return roundTrip.nanos();
  }

  @Test
  void slowFirstResponses_doNotCount() {
    assertThat(estimateAfter(900, 400)).isZero();
    assertThat(estimateAfter(5)).isEqualTo(5);
  }

  @Test
  void estimate_neverRises_andFallsWithTheFirstQuickResponse() {
    assertThat(estimateAfter(5, 5, 5, 300, 310)).isEqualTo(5);
    assertThat(roundTrip.lastNanos()).isEqualTo(310);
    assertThat(estimateAfter(320)).isEqualTo(5);
    assertThat(estimateAfter(4)).isEqualTo(4);
  }

  @Test
  void idleConsumer_measuresNothing() {
    assertThat(roundTrip.isDue(START + 100 * SECOND, 0, 0)).isFalse();
    estimateAfter(5, 5, 5);
    assertThat(roundTrip.isDue(START + 100 * SECOND, RECEIVED, 4)).isFalse();
  }

  @Test
  void firstMeasurements_followEachOtherAtOnce() {
    estimateAfter(5, 5);

    assertThat(roundTrip.isDue(START, RECEIVED, 100)).isTrue();
  }

  @Test
  void laterMeasurements_needBothTimeAndMessages() {
    estimateAfter(5, 5, 5);

    assertThat(roundTrip.isDue(START + SECOND, RECEIVED + 1_000, 100)).isFalse();
    assertThat(roundTrip.isDue(START + 2 * SECOND, RECEIVED + 31, 100)).isFalse();
    assertThat(roundTrip.isDue(START + 2 * SECOND, RECEIVED + 32, 100)).isTrue();
    assertThat(roundTrip.isDue(START + 2 * SECOND, RECEIVED + 4, 4)).isTrue();
  }

  @Test
  void failedRequest_keepsTheEstimate_andIsNotRepeatedSoon() {
    estimateAfter(5, 5, 5);

    roundTrip.failed(START, RECEIVED);

    assertThat(roundTrip.nanos()).isEqualTo(5);
    assertThat(roundTrip.isDue(START + 29 * SECOND, 2 * RECEIVED, 100)).isFalse();
    assertThat(roundTrip.isDue(START + 30 * SECOND, 2 * RECEIVED, 100)).isTrue();
  }
}
