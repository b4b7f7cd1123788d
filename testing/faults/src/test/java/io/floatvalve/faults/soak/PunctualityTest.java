package io.floatvalve.faults.soak;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.soak.Punctuality.Result;
import org.junit.jupiter.api.Test;

final class PunctualityTest {
  private static final long SECOND = 1_000_000_000L;

  @Test
  void lateAndUnhandledMessages_countOnce_whenTheirTimeIsOver() {
    Punctuality punctuality = new Punctuality();
    for (int number = 0; number < 3; number++) {
      punctuality.published(number, 0);
    }
    punctuality.handled(0, 4 * SECOND);
    punctuality.handled(0, 5 * SECOND);
    punctuality.handled(1, 6 * SECOND);
    punctuality.published(3, 58 * SECOND);

    assertThat(punctuality.endPeriod(60 * SECOND)).isEqualTo(new Result(1, 3));
    assertThat(punctuality.endPeriod(120 * SECOND)).isEqualTo(new Result(0, 1));
  }

  @Test
  void minute_needsMessages_and95PercentOfThemInTime() {
    assertThat(new Result(95, 100).isEnough()).isTrue();
    assertThat(new Result(94, 100).isEnough()).isFalse();
    assertThat(new Result(0, 0).isEnough()).isFalse();
  }
}
