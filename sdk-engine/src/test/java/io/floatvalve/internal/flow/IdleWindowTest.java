package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Checks what a {@link ConfirmWindow} forgets in an idle time, in which a quota can change. */
final class IdleWindowTest {
  private static final long MILLI = 1_000_000;

  private final ConfirmWindow window = new ConfirmWindow(1_000_000, 30_000 * MILLI, true, 0);
  private long now;

  /** Confirms messages of 10 KB every 10 ms. */
  private void confirm(int millis, int perSecond, int latencyMillis, boolean waiting) {
    for (int i = 0; i < millis / 10; i++) {
      now += 10 * MILLI;
      window.record(now, perSecond / 100, perSecond * 100L, latencyMillis * MILLI, waiting);
    }
  }

  private void idle() {
    now += 60_000 * MILLI;
    window.sendingFirst(now);
  }

  @Test
  void oldRate_doesNotReturnWhenTheBulkLimitRises() {
    confirm(3_000, 50_000, 1, false);
    idle();

    confirm(200, 50_000, 1, false);

    assertThat(window.size()).isEqualTo(1_000);
    assertThat(window.maySend(2, (8 << 20) - 1)).isTrue();
    assertThat(window.maySend(2, 8 << 20)).isFalse();
  }

  @Test
  void bulkLoad_measuresItsRateBeforeItTakesMoreOfTheConnection() {
    confirm(3_000, 50_000, 1, false);
    idle();

    confirm(50, 50_000, 1, true);
    assertThat(window.size()).isEqualTo(1_000);

    confirm(200, 50_000, 1, true);
    assertThat(window.size()).isEqualTo(3_750);
  }

  @Test
  void distantBroker_keepsItsWindow() {
    confirm(3_000, 10_000, 100, false);
    idle();
    confirm(10, 10_000, 100, true);

    assertThat(window.size()).isBetween(2_999, 3_000);
    assertThat(window.maySend(2, 20 << 20)).isTrue();
  }

  @Test
  void idleTime_isNoSilenceOfTheBroker_andEndsTheLimitOfTheSendQueue() {
    confirm(3_000, 100, 1, true);
    confirm(10, 100, 1, false);
    assertThat(window.backlog().hasSpace(1_000, 0)).isFalse();

    idle();

    assertThat(window.backlog().hasSpace(1_000, 0)).isTrue();
    assertThat(window.backlog().isSilent(now)).isFalse();
  }

  @Test
  void earlierDelayOfTheBroker_doesNotWidenTheWindow() {
    var shortTimeout = new ConfirmWindow(1_000_000, 9_000 * MILLI, true, 0);
    shortTimeout.record(3_000 * MILLI, 1, 1, 3_000 * MILLI, false);
    shortTimeout.sendingFirst(60_000 * MILLI);

    for (long millis = 10; millis <= 4_000; millis += 10) {
      shortTimeout.record((60_000 + millis) * MILLI, 1, 1, MILLI, true);
    }

    assertThat(shortTimeout.size()).as("about 2 s of confirms").isBetween(190, 210);
  }
}
