package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Checks the reasons that the debug log gives for the size of the window. */
final class WindowReasonsTest {
  private static final long MILLI = 1_000_000;
  private static final long TIMEOUT = 30_000 * MILLI;

  private final ConfirmWindow window = new ConfirmWindow(10_000, TIMEOUT, true, 0);

  /** Confirms messages every 10 ms for 3 seconds, each after 1 ms. */
  private void confirmSteadily(int perSecond, boolean waiting) {
    for (long millis = 10; millis <= 3_000; millis += 10) {
      window.record(millis * MILLI, perSecond / 100, 100, MILLI, waiting);
    }
  }

  @Test
  void eachSize_isDescribedOnce() {
    assertThat(window.describeChange())
        .isEqualTo("confirm window 0 -> 16 messages, because there is no recent confirm rate");
    assertThat(window.describeChange()).isNull();

    window.record(MILLI, 16, 100, MILLI, true);

    assertThat(window.describeChange())
        .contains("16 -> 32 messages, because messages wait to be sent");
  }

  @Test
  void windowOfASteadyService_isExplainedByItsRate() {
    confirmSteadily(100, false);

    assertThat(window.describeChange())
        .containsPattern("-> (599|600) messages, because the broker has confirmed 100 messages");
  }

  @Test
  void windowOfABulkLoad_isExplainedByItsLatency() {
    confirmSteadily(30_000, true);

    assertThat(window.describeChange()).contains("-> 2250 messages, because a bulk load");
  }

  @Test
  void largestWindow_isExplainedByMaxInFlight() {
    confirmSteadily(5_000, false);

    assertThat(window.describeChange()).contains("-> 10000 messages, because that is maxInFlight");
  }

  @Test
  void windowAfterIdleTime_isExplainedByTheMissingRate() {
    confirmSteadily(5_000, false);

    window.sendingFirst(60_000 * MILLI);

    assertThat(window.describeChange()).contains("-> 1000 messages, because there is no recent");
  }
}
