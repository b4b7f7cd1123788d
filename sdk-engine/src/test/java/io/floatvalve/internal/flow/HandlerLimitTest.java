package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class HandlerLimitTest {
  private final HandlerLimit limit = new HandlerLimit(16, START);
  private long now = START;

  private long fail() {
    now += 2;
    return limit.failed(now - 1, now);
  }

  /** Returns the pause after the last failure. */
  private long failTimes(int calls) {
    IntStream.range(1, calls).forEach(i -> fail());
    return fail();
  }

  private void succeedTimes(int calls) {
    IntStream.range(0, calls).forEach(i -> limit.succeeded());
  }

  /** Runs rounds of as many calls as may run. Those beyond the capacity fail. */
  private IntSummaryStatistics limitsAtACapacityOf(int capacity) {
    var limits = new IntSummaryStatistics();
    for (int round = 0; round < 200; round++) {
      int calls = limit.limit();
      long started = now++;
      IntStream.range(capacity, calls).forEach(i -> limit.failed(started, now));
      succeedTimes(Math.min(calls, capacity));
      limits.accept(calls);
    }
    return limits;
  }

  private void failOneIn(int calls) {
    fail();
    succeedTimes(calls - 1);
  }

  @Test
  void rareFailures_neverLowerTheLimit() {
    for (int i = 0; i < 100; i++) {
      failOneIn(20);
      assertThat(limit.limit()).isEqualTo(16);
    }
  }

  @Test
  void outage_leavesSingleCalls_withPausesThatDouble() {
    long[] pauses = LongStream.generate(this::fail).limit(20).filter(pause -> pause > 0).toArray();

    assertThat(limit.limit()).isEqualTo(1);
    assertThat(pauses)
        .startsWith(50_000_000L, 100_000_000L, 200_000_000L)
        .endsWith(5 * SECOND, 5 * SECOND);
  }

  @Test
  void thirdOfTheCallsFailingAtAnyLoad_lowersTheLimitOnlyForAWhile() {
    IntStream.range(0, 20).forEach(i -> failOneIn(3));
    assertThat(limit.limit()).isLessThanOrEqualTo(8);

    IntStream.range(0, 40).forEach(i -> failOneIn(3));
    assertThat(limit.limit()).isGreaterThanOrEqualTo(15);
  }

  @Test
  void outage_cutsTheLimit_fromTheSeventhFailureOn() {
    List<Integer> limits = new ArrayList<>();
    for (int i = 0; i < 9; i++) {
      assertThat(fail()).as("the pause").isZero();
      limits.add(limit.limit());
    }

    assertThat(limits).containsExactly(16, 16, 16, 16, 16, 16, 13, 3, 1);
  }

  @Test
  void callsThatRanTogether_cutTheLimitOnlyOnce() {
    IntStream.range(0, 16).forEach(i -> limit.failed(START, START + MILLI));

    assertThat(limit.limit()).isEqualTo(13);
  }

  @Test
  void limit_risesSlowlyAfterAnOverload() {
    failTimes(7);

    succeedTimes(32);

    assertThat(limit.limit()).isEqualTo(14);
  }

  @Test
  void limit_risesWithEachSuccessAfterAnOutage() {
    failTimes(20);

    succeedTimes(1);
    assertThat(limit.isOutage()).isFalse();
    assertThat(limit.limit()).isEqualTo(2);

    succeedTimes(14);
    assertThat(limit.limit()).isEqualTo(16);
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 6, 10})
  void limit_settlesNearTheLoadThatTheDependencyCanTake(int capacity) {
    limitsAtACapacityOf(capacity);

    assertThat(limitsAtACapacityOf(capacity).getAverage())
        .isBetween(0.8 * capacity, 1.5 * capacity);
  }

  @Test
  void outageAmongToleratedFailures_isStillNoticed() {
    IntStream.range(0, 60).forEach(i -> failOneIn(3));

    failTimes(20);

    assertThat(limit.isOutage()).isTrue();
  }

  @Test
  void toleranceForManyFailures_endsAfterSomeThousandCalls() {
    IntStream.range(0, 60).forEach(i -> failOneIn(3));
    succeedTimes(1_000);
    failTimes(10);
    assertThat(limit.limit()).isEqualTo(16);

    succeedTimes(2_000);
    failTimes(10);
    assertThat(limit.limit()).isLessThan(16);
  }

  @Test
  void outageThatResumesAfterASuccess_isTakenForAQuota() {
    long before = failTimes(15);
    succeedTimes(1);

    long resumed = nextPause();
    assertThat(resumed).as("near the last pause").isBetween(before / 2, before);
    assertThat(fail()).as("longer, but not doubled").isStrictlyBetween(resumed, 2 * resumed);

    succeedTimes(2);
    assertThat(limit.limit()).isEqualTo(1);
    succeedTimes(1);
    assertThat(limit.limit()).isEqualTo(2);
  }

  @Test
  void outageLongAfterAnother_beginsWithAShortPause() {
    failTimes(20);
    succeedTimes(100);

    assertThat(nextPause()).isEqualTo(50 * MILLI);
  }

  private long nextPause() {
    return LongStream.generate(this::fail)
        .limit(20)
        .filter(pause -> pause > 0)
        .findFirst()
        .orElseThrow();
  }
}
