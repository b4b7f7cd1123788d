package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class StuckHandlerDetectorTest {
  private static final long MS = 1_000_000;

  private final StuckHandlerDetector detector = new StuckHandlerDetector(0);

  @ParameterizedTest
  @CsvSource({"20, 250", "100, 450", "400, 1050", "0, 1050"})
  void busyHandlers_areStuck_theSoonerTheQuickerTheyWere(long handlerMillis, long stuckAtMillis) {
    long millis = 50;
    while (!detector.isStuck(millis * MS, true, (double) (handlerMillis * MS))) {
      millis += 50;
    }

    assertThat(millis).isEqualTo(stuckAtMillis);
  }

  @Test
  void pauseOfTheWholeProcess_isNoHang() {
    assertThat(detector.isStuck(10_000 * MS, true, MS)).isFalse();
  }

  @Test
  void busyHandlersThatFinishMessages_areNotStuck() {
    for (long millis = 0; millis < 5_000; millis += 50) {
      if (millis % 500 == 0) {
        detector.recordProgress(millis * MS);
      }
      assertThat(detector.isStuck(millis * MS, true, 500.0 * MS)).isFalse();
    }
  }

  @Test
  void consumerWithAFreeHandler_isNotStuck() {
    for (long millis = 0; millis < 5_000; millis += 50) {
      assertThat(detector.isStuck(millis * MS, false, MS)).isFalse();
    }
  }
}
