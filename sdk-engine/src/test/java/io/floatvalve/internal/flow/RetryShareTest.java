package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RetryShareTest {
  private static final long MS = 1_000_000;

  private final RetryShare share = new RetryShare(0);
  private long now;

  /** Runs calls on one handler while both kinds wait, and returns how many were retries. */
  private int retriesAmong(int calls, long retryMs, long newMs, long permitMs, boolean inOutage) {
    int retries = 0;
    for (int i = 0; i < calls; i++) {
      boolean retry = share.retriesGoFirst(1, inOutage);
      run(retry, retry ? retryMs : newMs, permitMs);
      retries += retry ? 1 : 0;
    }
    return retries;
  }

  private void run(boolean retry, long ms, long permitMs) {
    share.selected(retry, permitMs * MS, now);
    now += ms * MS;
    share.handled(retry, ms * MS, now);
  }

  @ParameterizedTest
  @CsvSource({"1,1", "2,1", "3,1", "4,2", "16,8"})
  void retries_goFirstInHalfOfTheHandlers_andInAtLeastOne(int handlers, int expected) {
    int running = 0;
    for (; running < handlers && share.retriesGoFirst(handlers, false); running++) {
      share.callWithRetryStarted();
    }

    assertThat(running).isEqualTo(expected);
    share.callWithRetryEnded();
    assertThat(share.retriesGoFirst(handlers, false)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"990,10,10", "10,990,990", "100,100,500"})
  void oneHandler_isSharedByTime(long retryMs, long newMs, int expected) {
    assertThat(retriesAmong(1_000, retryMs, newMs, 0, false)).isBetween(expected - 2, expected + 2);
  }

  @Test
  void rateLimit_isSharedByCalls() {
    assertThat(retriesAmong(1_000, 1, 200, 500, false)).isBetween(498, 502);
  }

  @Test
  void inAnOutage_theKindsAlternate() {
    assertThat(retriesAmong(1_000, 1, 200, 0, true)).isEqualTo(500);
  }

  @Test
  void aKindThatRanAlone_owesTheOtherOnlyItsLastCall() {
    for (int i = 0; i < 100; i++) {
      run(false, 100, 0);
    }
    assertThat(retriesAmong(10, 100, 100, 0, false)).isEqualTo(5);

    for (int i = 0; i < 100; i++) {
      run(true, 100, 0);
    }
    assertThat(retriesAmong(10, 100, 100, 0, false)).isEqualTo(5);
  }

  @Test
  void retryThatHungForHours_countsAsAMinute() {
    run(true, 36_000_000, 0);

    assertThat(retriesAmong(60, 1_000, 1_000, 0, false)).isZero();
    assertThat(retriesAmong(3, 1_000, 1_000, 0, false)).isPositive();
  }

  @Test
  void theOtherHalf_waitsAMomentForTheNextNewMessage() {
    assertThat(share.nanosForNewMessage(1, 0, now)).isZero();
    run(false, 500, 0);
    assertThat(share.nanosForNewMessage(2, 0, now)).isZero();

    share.callWithRetryStarted();

    assertThat(share.nanosForNewMessage(2, 30 * MS, now + 10 * MS)).isEqualTo(70 * MS);
    assertThat(share.nanosForNewMessage(2, 0, now + 60 * MS)).isZero();
  }
}
