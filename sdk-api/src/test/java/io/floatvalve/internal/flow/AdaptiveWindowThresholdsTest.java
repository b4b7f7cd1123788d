package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks the exact thresholds at which the algorithm changes the window, the limit on unconfirmed
 * messages.
 *
 * <p>The base latency is the confirm latency of a message that does not wait behind others at the
 * broker. The algorithm lowers the window if confirms take much longer. It decides this once per
 * measurement round. A round ends when the broker has confirmed all messages that were unconfirmed
 * at its beginning. In a latency probe, the algorithm makes the window very small for a moment, and
 * measures the base latency. See {@link AdaptiveWindow}.
 */
final class AdaptiveWindowThresholdsTest {
  private static final long MS = 1_000_000L;
  private static final long BASE = 10 * MS;

  /** The target latency for a base latency of 10 ms. */
  private static final long TARGET = 29_500_000L;

  private static final long SENT = 100;

  private AdaptiveWindow algorithm = new AdaptiveWindow(10_000);
  private long now;

  private int confirm(int count, double nanosEach, long settled, boolean waiting) {
    int limit = algorithm.answered(now, count, count * nanosEach, SENT, settled, waiting);
    assertThat(limit).isEqualTo(algorithm.limit());
    return limit;
  }

  /** Reports confirms. Afterwards, one message is still unconfirmed. */
  private int confirmSome(int count, double nanosEach) {
    return confirm(count, nanosEach, SENT - 1, true);
  }

  /** Reports confirms. Afterwards, all messages are confirmed. */
  private int confirmAll(int count, double nanosEach) {
    return confirm(count, nanosEach, SENT, true);
  }

  /** Reports {@code count} confirmed messages, which ends a measurement round. */
  private int finishRound(long nanos, int count, double nanosEach) {
    now += nanos;
    confirmSome(count / 4, nanosEach);
    confirmSome(count / 4, nanosEach);
    confirmSome(count / 4, nanosEach);
    return confirmAll(count - 3 * (count / 4), nanosEach);
  }

  /** Lets time pass without any confirm. */
  private int tick(long nanos) {
    now += nanos;
    int limit = algorithm.restoreIfUnanswered(now, SENT);
    assertThat(limit).isEqualTo(algorithm.limit());
    return limit;
  }

  /** Reports the first confirm. Its latency becomes the base latency. */
  private void reportFirstConfirm(double baseNanos) {
    assertThat(confirmAll(1, baseNanos)).isEqualTo(Math.min(16, algorithm.size()));
  }

  private void growWindowTo65() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(10 * MS, 16, BASE)).isEqualTo(32);
    assertThat(finishRound(10 * MS, 32, BASE)).isEqualTo(65);
  }

  /** Reports a high latency, so that the algorithm halves the window from 16 to 8. */
  private void halveWindow(long suspectNanos) {
    reportFirstConfirm(BASE);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(suspectNanos, 16, (double) suspectNanos)).isEqualTo(8);
    assertThat(confirmAll(1, MS)).isEqualTo(8);
  }

  /**
   * Advances the time to 700 ms. The algorithm then lowers the window for a moment, to measure the
   * latency without queueing.
   */
  private void startLatencyProbe() {
    growWindowTo65();
    now = 700 * MS;
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(algorithm.size()).isEqualTo(65);
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "3, 3", "15, 15", "16, 16", "17, 16", "10000, 16"})
  void firstWindow_is16_unlessTheMaximumIsLower(int most, int first) {
    algorithm = new AdaptiveWindow(most);

    assertThat(algorithm.limit()).isEqualTo(first);
    assertThat(algorithm.size()).isEqualTo(first);
    assertThat(algorithm.baseNanos()).isNegative();
  }

  @Test
  void firstConfirm_setsTheBaseLatency() {
    assertThat(confirmAll(4, BASE)).isEqualTo(16);

    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
    assertThat(algorithm.targetNanos()).isEqualTo(TARGET);
  }

  @Test
  void baseLatency_canBeZero() {
    reportFirstConfirm(0);
    confirmSome(1, BASE);

    assertThat(algorithm.baseNanos()).isZero();
  }

  @Test
  void firstMeasurementRound_waitsForTheMessagesInFlight() {
    assertThat(algorithm.answered(0, 1, BASE, 17, 1, true)).isEqualTo(16);
    for (int settled = 2; settled <= 16; settled++) {
      assertThat(algorithm.answered(10 * MS, 1, BASE, 33, settled, true)).isEqualTo(16);
    }
    assertThat(algorithm.answered(10 * MS, 1, BASE, 33, 17, true)).isEqualTo(32);
  }

  @ParameterizedTest
  @CsvSource({"0, 12", "10, 29.5", "60, 117", "80, 137"})
  void targetLatency_dependsOnTheBaseLatency(double baseMillis, double targetMillis) {
    reportFirstConfirm(baseMillis * MS);

    assertThat(algorithm.targetNanos()).isEqualTo(targetMillis * MS);
  }

  @ParameterizedTest
  @CsvSource({"65, 11.5", "61, 12", "130, 6.5", "650, 2.5", "6500, 1.6"})
  void targetLatency_includesTheTimeFor65Messages(int perTenMillis, double queueMillis) {
    reportFirstConfirm(0);
    finishRound(10 * MS, perTenMillis, 10.0 * MS * 16 / perTenMillis);

    assertThat(algorithm.targetNanos()).isEqualTo(queueMillis * MS, within(1e-3));
  }

  @Test
  void measurementRound_takesAtLeast10Milliseconds() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(10 * MS - 1, 16, BASE)).isEqualTo(16);
    now++;
    assertThat(confirmAll(1, BASE)).isEqualTo(32);
  }

  @Test
  void measurementRound_needsFourMessages() {
    reportFirstConfirm(BASE);
    now = 10 * MS;
    assertThat(confirmAll(3, 2 * BASE)).isEqualTo(16);
    assertThat(confirmAll(1, 2 * BASE)).isEqualTo(24);
  }

  @Test
  void measurementRound_needsFewerMessages_after100Milliseconds() {
    reportFirstConfirm(BASE);
    now = 100 * MS - 1;
    confirmAll(1, BASE - 1);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
    now++;
    confirmAll(1, BASE - 1);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE - 1);
  }

  @ParameterizedTest
  @CsvSource({"16, 50", "12, 32.5", "8, 29.5", "4, 29.5"})
  void targetLatency_isHigher_ifManyMessagesAreConfirmedTogether(
      int together, double targetMillis) {
    reportFirstConfirm(BASE);
    now = 10 * MS;
    for (int i = together; i < 48; i += together) {
      confirmSome(together, BASE);
    }
    confirmAll(together, BASE);

    assertThat(algorithm.targetNanos()).isEqualTo(targetMillis * MS);
  }

  @Test
  void measurementRound_waitsForTheMessagesInFlight() {
    reportFirstConfirm(BASE);
    now = 20 * MS;
    for (int i = 0; i < 20; i++) {
      assertThat(confirmSome(1, BASE)).isEqualTo(16);
    }
    assertThat(confirmAll(1, BASE)).isEqualTo(32);
  }

  @Test
  void eachMeasurementRound_countsItsOwnMessages() {
    reportFirstConfirm(BASE);
    finishRound(10 * MS, 16, 2 * BASE);
    assertThat(algorithm.size()).isEqualTo(24);
    now += 10 * MS;
    assertThat(confirmAll(3, BASE)).isEqualTo(24);
    assertThat(confirmAll(30, BASE)).isEqualTo(48);
  }

  @Test
  void window_grows_ifHalfOfItIsUsed() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(10 * MS, 8, BASE)).isEqualTo(32);
  }

  @Test
  void window_doesNotGrow_ifLessThanHalfOfItIsUsed() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(10 * MS + 2, 8, BASE)).isEqualTo(16);
    assertThat(algorithm.targetNanos()).isEqualTo(TARGET);
  }

  @ParameterizedTest
  @CsvSource({"4, 2, 32", "4, 1, 16", "5, 2, 16", "5, 3, 32"})
  void window_grows_ifMessagesOftenWaitForIt(int answers, int waiting, int limit) {
    reportFirstConfirm(BASE);
    now = 10 * MS;
    for (int i = 1; i < answers; i++) {
      confirm(4, BASE, SENT - 1, i <= waiting);
    }
    assertThat(confirm(4, BASE, SENT, answers <= waiting)).isEqualTo(limit);
  }

  @Test
  void baseLatency_falls_ifALowerLatencyIsMeasured() {
    reportFirstConfirm(BASE);
    finishRound(10 * MS, 16, BASE - 1);

    assertThat(algorithm.baseNanos()).isEqualTo(BASE - 1);
  }

  @Test
  void baseLatency_doesNotRise_whileTheWindowIsUsed() {
    reportFirstConfirm(BASE);
    finishRound(20 * MS, 16, 20 * MS);

    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void baseLatency_risesSlowly_ifTheWindowIsHardlyUsed() {
    reportFirstConfirm(BASE);
    finishRound(40 * MS + 10, 8, 20 * MS);

    assertThat(algorithm.baseNanos()).isEqualTo(12.5 * MS);
  }

  @Test
  void baseLatency_doesNotRise_ifAQuarterOfTheWindowIsUsed() {
    reportFirstConfirm(BASE);
    finishRound(40 * MS, 8, 20 * MS);

    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void window_growsFast_untilTheLatencyIsNearItsTarget() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(21 * MS, 16, 20_700_000)).isEqualTo(23);
    assertThat(finishRound(10 * MS, 23, BASE)).isEqualTo(46);
  }

  @Test
  void window_growsSlowly_nearTheTargetLatency() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(21 * MS, 16, 20_900_000)).isEqualTo(19);
    assertThat(finishRound(10 * MS, 19, BASE)).isEqualTo(27);
    assertThat(finishRound(10 * MS, 27, BASE)).isEqualTo(38);
  }

  @Test
  void window_staysAtTheTargetLatency() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(TARGET, 16, TARGET)).isEqualTo(16);
  }

  @Test
  void window_shrinksAboveTheTargetLatency() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(20 * MS, 32, BASE)).isEqualTo(32);
    finishRound(10 * MS, 32, BASE);
    // The latency is 36 ms, and its target is 29.5 ms. So the window shrinks from 65 to 65 *
    // sqrt(29.5 / 36).
    assertThat(finishRound(36 * MS, 65, 36 * MS)).isEqualTo(59);
  }

  @Test
  void window_shrinksByAtMostASixth() {
    growWindowTo65();
    assertThat(finishRound(45 * MS, 65, 45 * MS)).isEqualTo(54);
    assertThat(finishRound(45 * MS, 65, 59 * MS)).isEqualTo(46);
  }

  @Test
  void window_neverExceedsItsMaximum() {
    algorithm = new AdaptiveWindow(20);
    reportFirstConfirm(BASE);
    assertThat(finishRound(10 * MS, 16, BASE)).isEqualTo(20);
    assertThat(algorithm.size()).isEqualTo(20);
  }

  @Test
  void window_neverShrinksBelowFour() {
    algorithm = new AdaptiveWindow(4);
    reportFirstConfirm(BASE);
    for (int i = 0; i < 5; i++) {
      assertThat(finishRound(100 * MS, 16, 100 * MS)).isEqualTo(4);
      assertThat(algorithm.size()).isEqualTo(4);
    }
  }

  @Test
  void windowWithAMaximumBelowFour_neverShrinks() {
    algorithm = new AdaptiveWindow(2);
    reportFirstConfirm(BASE);
    for (int i = 0; i < 5; i++) {
      assertThat(finishRound(100 * MS, 16, 100 * MS)).isEqualTo(2);
    }
  }

  @Test
  void twiceTheTargetLatency_doesNotHalveTheWindow() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(59 * MS, 16, 2 * TARGET)).isEqualTo(13);
  }

  @Test
  void highLatencyInTwoRounds_halvesTheWindow() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(60 * MS, 16, 2 * TARGET + 1)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 2 * TARGET + 1)).isEqualTo(8);
    assertThat(algorithm.size()).isEqualTo(16);
  }

  @Test
  void highLatency_endsTheFastGrowthOfTheWindow() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(10 * MS, 16, BASE)).isEqualTo(23);
  }

  @Test
  void window_isNotHalved_ifOnlyOneRoundHadAHighLatency() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(TARGET, 16, TARGET)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(8);
  }

  @Test
  void unusedWindow_isNotHalved() {
    reportFirstConfirm(BASE);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 7, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(8);
  }

  @Test
  void window_isHalved_afterItHasShrunkByAThird() {
    growWindowTo65();
    assertThat(finishRound(45 * MS, 65, 45 * MS)).isEqualTo(54);
    // The window is halved only after it has shrunk by 30 %, from 65 to less than 45.5.
    assertThat(finishRound(45 * MS, 65, 45 * MS)).isEqualTo(46);
    assertThat(finishRound(45 * MS, 65, 45 * MS)).isEqualTo(19);
    assertThat(algorithm.size()).isEqualTo(38);
  }

  @Test
  void latencyAfterHalving_ignoresEarlierMessages() {
    reportFirstConfirm(BASE);
    finishRound(60 * MS, 16, 60 * MS);
    finishRound(60 * MS, 16, 60 * MS);
    now += 20 * MS;
    for (int i = 0; i < 5; i++) {
      assertThat(confirmSome(1, 60 * MS)).isEqualTo(8);
    }
    assertThat(confirmAll(1, 60 * MS)).isEqualTo(8);
    assertThat(finishRound(3 * MS - 1, 4, BASE)).isEqualTo(8);
    now++;
    assertThat(confirmSome(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(16);
  }

  @Test
  void latencyAfterHalving_isMeasuredWithFourMessages() {
    halveWindow(60 * MS);
    now += 3 * MS;
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(16);
  }

  @Test
  void halvedWindow_isRestored_ifTheLatencyFallsToTheTarget() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, TARGET)).isEqualTo(16);
    assertThat(algorithm.size()).isEqualTo(16);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void halvedWindow_isKept_ifTheBrokerHasBecomeSlower() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, TARGET + 1)).isEqualTo(8);
    assertThat(algorithm.size()).isEqualTo(8);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void halvedWindow_isRestored_ifTheNetworkHasBecomeSlower() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, 60 * MS)).isEqualTo(16);
    assertThat(algorithm.size()).isEqualTo(16);
    assertThat(algorithm.baseNanos()).isEqualTo(60 * MS);
  }

  @Test
  void baseLatency_isKept_ifTheBrokerCausesHalfTheLatency() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, 40 * MS)).isEqualTo(8);
    assertThat(algorithm.size()).isEqualTo(8);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void baseLatency_rises_ifTheNetworkCausesMostOfTheLatency() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, 40 * MS + 1)).isEqualTo(16);
    assertThat(algorithm.size()).isEqualTo(16);
    assertThat(algorithm.baseNanos()).isEqualTo(20 * MS + 2);
  }

  @Test
  void halvedWindow_isHalvedAgain_ifTheLatencyIsStillHigh() {
    halveWindow(200 * MS);
    assertThat(finishRound(3 * MS, 8, 2 * TARGET + 1)).isEqualTo(4);
    assertThat(algorithm.size()).isEqualTo(8);
  }

  @Test
  void halvedWindow_isKept_atTwiceTheTargetLatency() {
    halveWindow(200 * MS);
    assertThat(finishRound(3 * MS, 8, 2 * TARGET)).isEqualTo(8);
    assertThat(algorithm.size()).isEqualTo(8);
  }

  @Test
  void halvedWindow_neverFallsBelowFour() {
    halveWindow(200 * MS);
    assertThat(finishRound(3 * MS, 8, 100 * MS)).isEqualTo(4);
    assertThat(confirmAll(1, 100 * MS)).isEqualTo(4);
    assertThat(algorithm.size()).isEqualTo(8);
    // 8 messages took 100 ms, and 4 take 60 ms. So each message adds 10 ms, and the network latency
    // is 20 ms.
    assertThat(finishRound(3 * MS, 4, 60 * MS)).isEqualTo(4);
    assertThat(algorithm.size()).isEqualTo(4);
    confirmAll(1, 60 * MS);
    assertThat(finishRound(10 * MS, 16, BASE)).isEqualTo(6);
  }

  @Test
  void window_staysTheSame_ifItCannotBeHalved() {
    algorithm = new AdaptiveWindow(6);
    reportFirstConfirm(BASE);
    assertThat(finishRound(50 * MS, 16, 50 * MS)).isEqualTo(5);
    assertThat(finishRound(50 * MS, 16, 50 * MS)).isEqualTo(4);
    assertThat(finishRound(50 * MS, 16, 50 * MS)).isEqualTo(4);
    assertThat(algorithm.size()).isEqualTo(4);
    confirmAll(1, 50 * MS);
    assertThat(finishRound(3 * MS, 4, 70 * MS)).isEqualTo(4);

    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void windowOfFour_isNotHalved() {
    algorithm = new AdaptiveWindow(5);
    assertThat(confirmAll(1, BASE)).isEqualTo(5);
    assertThat(finishRound(50 * MS, 5, 50 * MS)).isEqualTo(4);
    assertThat(finishRound(100 * MS, 5, 100 * MS)).isEqualTo(4);
    assertThat(finishRound(100 * MS, 5, 100 * MS)).isEqualTo(4);
    assertThat(finishRound(10 * MS, 5, BASE)).isEqualTo(5);
  }

  @Test
  void messagesSentBeforeTheWindowWasRestored_areNotMeasured() {
    halveWindow(60 * MS);
    finishRound(3 * MS, 8, TARGET);
    now += 100 * MS;
    for (int i = 0; i < 5; i++) {
      assertThat(confirmSome(1, BASE)).isEqualTo(16);
    }
    assertThat(confirmAll(1, BASE)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(16);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isEqualTo(8);
  }

  @Test
  void highLatencyAfterHalving_shrinksTheWindowSlowly() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, TARGET + 1)).isEqualTo(8);
    confirmAll(1, BASE);
    assertThat(finishRound(50 * MS, 8, 50 * MS)).isEqualTo(7);
    assertThat(algorithm.size()).isEqualTo(7);
    assertThat(finishRound(50 * MS, 8, 50 * MS)).isEqualTo(6);
    assertThat(algorithm.size()).isEqualTo(6);
  }

  @Test
  void newNetworkLatency_isMeasuredAgainAfter200Milliseconds() {
    halveWindow(60 * MS);
    assertThat(finishRound(3 * MS, 8, 60 * MS)).isEqualTo(16);
    long found = now;
    confirmAll(1, 60 * MS);
    assertThat(finishRound(60 * MS, 16, 60 * MS)).isGreaterThan(16);
    now = found + 200 * MS - 1;
    int before = algorithm.limit();
    assertThat(confirmSome(1, 60 * MS)).isEqualTo(before);
    now++;
    assertThat(confirmSome(1, 60 * MS)).isEqualTo(4);
  }

  @Test
  void newNetworkLatency_isMeasuredEarlier_ifALatencyProbeIsDue() {
    halveWindow(60 * MS);
    now = 600 * MS;
    assertThat(finishRound(0, 8, 60 * MS)).isEqualTo(16);
    confirmAll(1, 60 * MS);
    finishRound(60 * MS, 16, 60 * MS);
    now = 700 * MS - 1;
    int before = algorithm.limit();
    assertThat(confirmSome(1, 60 * MS)).isEqualTo(before);
    now++;
    assertThat(confirmSome(1, 60 * MS)).isEqualTo(4);
  }

  @ParameterizedTest
  @CsvSource({"32, 8", "60, 15", "128, 32", "132, 32", "400, 32"})
  void latencyProbe_lowersTheWindowToAQuarterOrHalf(int count, int limit) {
    reportFirstConfirm(BASE);
    finishRound(10 * MS, 16, BASE);
    assertThat(finishRound(10 * MS, count, BASE)).isEqualTo(65);
    now = 700 * MS - 1;
    assertThat(confirmSome(1, BASE)).isEqualTo(65);
    now++;
    assertThat(confirmSome(1, BASE)).isEqualTo(limit);
    assertThat(algorithm.size()).isEqualTo(65);
  }

  @ParameterizedTest
  @CsvSource({"0, 700", "680, 700", "700, 1400", "-20, 0", "-700, 0", "-720, -700"})
  void latencyProbes_startEvery700Milliseconds(long firstMillis, long probeMillis) {
    now = firstMillis * MS;
    reportFirstConfirm(BASE);
    assertThat(finishRound(10 * MS, 16, BASE)).isEqualTo(32);
    now = probeMillis * MS - 1;
    assertThat(confirmSome(1, BASE)).isEqualTo(32);
    now++;
    assertThat(confirmSome(1, BASE)).isEqualTo(4);
  }

  @Test
  void latencyProbe_isSkipped_ifTheWindowIsNotUsed() {
    growWindowTo65();
    finishRound(10 * MS, 4, BASE);
    now = 700 * MS;
    assertThat(confirmSome(1, BASE)).isEqualTo(65);
  }

  @Test
  void latencyProbe_isSkipped_afterAHighLatency() {
    growWindowTo65();
    finishRound(60 * MS, 65, 60 * MS);
    now = 700 * MS;
    assertThat(confirmSome(1, BASE)).isEqualTo(65);
  }

  @Test
  void latencyProbe_waitsForTheMessagesInFlight() {
    growWindowTo65();
    now = 700 * MS;
    for (int i = 0; i < 5; i++) {
      assertThat(confirmSome(1, 50 * MS)).isEqualTo(8);
    }
    now += 20 * MS;
    assertThat(confirmAll(1, 50 * MS)).isEqualTo(8);
    assertThat(finishRound(3 * MS - 1, 4, 9 * MS)).isEqualTo(8);
    now++;
    assertThat(confirmSome(1, 9 * MS)).isEqualTo(8);
    assertThat(confirmAll(1, 9 * MS)).isEqualTo(65);
    assertThat(algorithm.baseNanos()).isEqualTo(9 * MS);
  }

  @Test
  void latencyProbe_needsFourConfirms() {
    startLatencyProbe();
    now += 3 * MS;
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
    assertThat(confirmAll(1, BASE)).isEqualTo(65);
  }

  private void startNextLatencyProbe(long millis) {
    confirmAll(1, BASE);
    now = millis * MS;
    assertThat(confirmAll(1, BASE)).isLessThan(65);
  }

  @Test
  void baseLatency_risesOnlyAfterTwoProbes() {
    startLatencyProbe();
    assertThat(finishRound(3 * MS, 8, 20 * MS)).isEqualTo(65);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
    startNextLatencyProbe(1_400);
    assertThat(finishRound(3 * MS, 8, 15 * MS)).isEqualTo(65);
    assertThat(algorithm.baseNanos()).isEqualTo(15 * MS);
    startNextLatencyProbe(2_100);
    assertThat(finishRound(3 * MS, 8, 30 * MS)).isEqualTo(65);
    assertThat(algorithm.baseNanos()).isEqualTo(15 * MS);
    startNextLatencyProbe(2_800);
    assertThat(finishRound(3 * MS, 8, 40 * MS)).isEqualTo(65);
    assertThat(algorithm.baseNanos()).isEqualTo(30 * MS);
  }

  @Test
  void resultOfALatencyProbe_isDiscarded_ifTheWindowIsHardlyUsed() {
    startLatencyProbe();
    assertThat(finishRound(3 * MS, 8, 20 * MS)).isEqualTo(65);
    confirmAll(1, BASE);
    finishRound(10 * MS, 16, BASE);
    finishRound(10 * MS, 60, BASE);
    now = 1_400 * MS;
    confirmAll(1, BASE);
    finishRound(3 * MS, 8, 15 * MS);

    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
  }

  @Test
  void slightlyLowerBaseLatency_startsNoExtraLatencyProbe() {
    startLatencyProbe();
    assertThat(finishRound(3 * MS, 8, 7_500_000)).isEqualTo(65);
    assertThat(algorithm.baseNanos()).isEqualTo(7_500_000);
    confirmAll(1, BASE);
    assertThat(confirmSome(1, BASE)).isEqualTo(65);
    now = 1_400 * MS - 1;
    assertThat(confirmSome(1, BASE)).isEqualTo(65);
    now++;
    assertThat(confirmSome(1, BASE)).isEqualTo(6);
  }

  @Test
  void muchLowerBaseLatency_startsALatencyProbeImmediately() {
    startLatencyProbe();
    assertThat(finishRound(3 * MS, 8, 7_499_999)).isEqualTo(65);
    confirmAll(1, BASE);
    assertThat(confirmSome(1, BASE)).isEqualTo(5);
  }

  @Test
  void lateConfirmsOfALatencyProbe_areIgnored() {
    startLatencyProbe();
    finishRound(3 * MS, 8, BASE);
    now += 100 * MS;
    for (int i = 0; i < 5; i++) {
      assertThat(confirmSome(100, 50 * MS)).isEqualTo(65);
    }
    assertThat(confirmAll(1, 50 * MS)).isEqualTo(65);
    assertThat(finishRound(10 * MS, 60, BASE)).isEqualTo(131);
  }

  @Test
  void latencyProbe_restoresAnEarlierBaseLatency() {
    reportFirstConfirm(BASE);
    finishRound(40 * MS + 10, 8, 20 * MS);
    assertThat(algorithm.baseNanos()).isEqualTo(12.5 * MS);
    finishRound(10 * MS, 16, BASE);
    assertThat(algorithm.baseNanos()).isEqualTo(BASE);
    now = 700 * MS;
    confirmAll(1, BASE);
    finishRound(3 * MS, 8, 20 * MS);

    assertThat(algorithm.baseNanos()).isEqualTo(12.5 * MS);
  }

  @Test
  void latencyProbe_endsAfter100MillisecondsWithoutAConfirm() {
    startLatencyProbe();
    assertThat(tick(100 * MS)).isEqualTo(8);
    assertThat(tick(1)).isEqualTo(65);
  }

  @Test
  void latencyProbe_endsIfMessagesInFlightAreNotConfirmed() {
    growWindowTo65();
    now = 700 * MS;
    confirmSome(1, BASE);
    assertThat(tick(100 * MS)).isEqualTo(8);
    assertThat(tick(1)).isEqualTo(65);
  }

  @Test
  void halvedWindow_isRestored_after100MsWithoutAConfirm() {
    halveWindow(60 * MS);
    assertThat(tick(100 * MS)).isEqualTo(8);
    assertThat(tick(1)).isEqualTo(16);
  }

  @Test
  void latencyProbe_waitsLongerForConfirms_ifTheLatencyIsHigh() {
    reportFirstConfirm(80 * MS);
    assertThat(finishRound(80 * MS, 16, 80 * MS)).isGreaterThan(16);
    now = 700 * MS;
    assertThat(confirmAll(1, 80 * MS)).isEqualTo(4);
    assertThat(tick(274 * MS)).isEqualTo(4);
    assertThat(tick(1)).isGreaterThan(16);
  }

  @Test
  void missingConfirms_doNotChangeTheWindow() {
    growWindowTo65();
    assertThat(tick(800 * MS)).isEqualTo(65);
    assertThat(confirmAll(1, BASE)).isEqualTo(8);
  }

  @Test
  void nextLatencyProbe_startsOnTime_afterMissingConfirms() {
    startLatencyProbe();
    tick(100 * MS + 1);
    confirmAll(1, BASE);
    now = 1_400 * MS - 1;
    assertThat(confirmSome(1, BASE)).isEqualTo(65);
    now++;
    assertThat(confirmSome(1, BASE)).isEqualTo(8);
  }

  @Test
  void missingConfirmsAfterALatencyProbe_areIgnored() {
    startLatencyProbe();
    tick(100 * MS + 1);
    tick(1_000 * MS);
    confirmAll(1, BASE);
    assertThat(confirmSome(1, BASE)).isEqualTo(8);
  }
}
