package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class MoveWindowTest {
  private long now;

  private void sendBatch(MoveWindow window, double seconds) {
    now += (long) (seconds * 1e9);
    window.record(now, window.size(), (long) (seconds * 1e9), true);
  }

  @ParameterizedTest
  @CsvSource({"0.005,0.005,25", "1,0.005,25", "0.005,0.3,1000", "2.5,2.5,1000"})
  void size_followsTheLatestWaits(double earlier, double latest, int expected) {
    for (boolean hasQuotas : List.of(true, false)) {
      MoveWindow window = new MoveWindow(25, hasQuotas, now);
      for (int i = 0; i < 30; i++) {
        sendBatch(window, i < 15 ? earlier : latest);
      }

      assertThat(window.size()).isEqualTo(expected);
    }
  }

  /** The broker confirms a batch at once, and the next one when the quota has recovered. */
  @ParameterizedTest
  @ValueSource(doubles = {0.3, 1, 10, 100, 1_000})
  void underAQuota_aWaitTakesAtMostHalfOfTheTimeout(double perSecond) {
    MoveWindow window = new MoveWindow(25, true, now);
    int previous = 0;
    for (int i = 0; i < 200; i++) {
      double seconds = previous / perSecond;
      assertThat(seconds).isLessThanOrEqualTo(15);
      previous = window.size();
      sendBatch(window, seconds);
    }
  }
}
