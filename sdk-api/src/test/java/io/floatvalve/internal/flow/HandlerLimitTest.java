package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class HandlerLimitTest {
  private final HandlerLimit limit = new HandlerLimit(16, 0);
  private long now;

  private long fail() {
    now += 2;
    return limit.failed(now - 1, now);
  }

  private void failOneIn(int calls) {
    fail();
    IntStream.range(1, calls).forEach(i -> limit.succeeded());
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
    assertThat(pauses).startsWith(50_000_000L, 100_000_000L, 200_000_000L);
  }

  @Test
  void thirdOfTheCallsFailingAtAnyLoad_lowersTheLimitOnlyForAWhile() {
    IntStream.range(0, 20).forEach(i -> failOneIn(3));
    assertThat(limit.limit()).isLessThanOrEqualTo(8);

    IntStream.range(0, 40).forEach(i -> failOneIn(3));
    assertThat(limit.limit()).isGreaterThanOrEqualTo(15);
  }
}
