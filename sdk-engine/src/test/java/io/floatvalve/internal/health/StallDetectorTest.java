package io.floatvalve.internal.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class StallDetectorTest {
  /**
   * Compares the detector with a simple calculation, for messages that are processed at random
   * times.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  void stall_isMeasuredSinceTheLastProgress(int seed) {
    var random = new Random(seed);
    var detector = new StallDetector();
    long at = 0;
    long ended = 0;
    long first = 0;
    long endedThen = -1;
    for (int i = 0; i < 1_000; i++) {
      at += random.nextInt(10);
      ended += random.nextInt(4) == 0 ? 1 : 0;
      boolean some = random.nextInt(4) != 0;
      if (!some) {
        endedThen = -1;
      } else if (endedThen != ended) {
        endedThen = ended;
        first = at;
      }

      assertThat(detector.update(at, ended, some)).isEqualTo(some ? at - first : 0);
    }
  }

  @Test
  void eachStall_isReportedOnce() {
    var detector = new StallDetector();
    long unused = detector.update(0, 7, true);
    unused = detector.update(99, 7, true);

    assertThat(detector.durationToReport(99, 100, 0)).isZero();
    assertThat(detector.durationToReport(140, 100, 41)).isZero();
    assertThat(detector.durationToReport(150, 0, 0)).as("with the warning disabled").isZero();
    assertThat(detector.durationToReport(150, 100, 50)).isEqualTo(Duration.ofNanos(150));
    assertThat(detector.durationToReport(400, 100, 0))
        .as("second report of the same stall")
        .isZero();

    unused = detector.update(500, 8, true);
    assertThat(detector.durationToReport(599, 100, 0)).isZero();
    assertThat(detector.durationToReport(600, 100, 0)).isEqualTo(Duration.ofNanos(100));
    unused = detector.update(700, 8, false);
    assertThat(detector.durationToReport(9_000, 100, 0)).as("if no messages wait").isZero();
  }

  @Test
  void stallThatTheDiagnosisRejects_isNotCheckedAtEachTick() {
    StallDetector rejected = new StallDetector();
    List<Long> checks = new ArrayList<>();

    for (long now = 0; now < 90; now++) {
      long unused = rejected.update(now, now < 55 ? 0 : 1, true);
      if (!rejected.durationToReport(now, 30, 0).isZero()) {
        checks.add(now);
        rejected.reportLater();
      }
    }

    assertThat(checks).containsExactly(30L, 40L, 50L, 85L);
  }
}
