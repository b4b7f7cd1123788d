package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ProgressTest {
  private static final long MS = 1_000_000;

  private final Progress progress = new Progress(0);

  @ParameterizedTest
  @CsvSource({"20, 250", "100, 450", "400, 1050", "0, 1050"})
  void busyHandlers_areStuck_theSoonerTheQuickerTheyWere(long handlerMillis, long stuckAtMillis) {
    long millis = 50;
    while (!progress.isStuck(millis * MS, true, (double) (handlerMillis * MS))) {
      millis += 50;
    }

    assertThat(millis).isEqualTo(stuckAtMillis);
  }

  @Test
  void pauseOfTheWholeProcess_isNoHang() {
    assertThat(progress.isStuck(10_000 * MS, true, MS)).isFalse();
  }
}
