package io.floatvalve.internal.latency;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RecentLatencyTest {
  private static final long PERIOD = 30;

  private final LatencyRecorder recorder = new LatencyRecorder("s", new ReentrantLock());
  private final RecentLatency recent = new RecentLatency(PERIOD, 0);

  private long countAt(long now) {
    LatencySnapshot all = LatencyRecorder.snapshot(List.of(recorder));
    return recent.at(now, all).stage("s").map(Distribution::count).orElse(0L);
  }

  @Test
  void firstPeriod_containsAllValues() {
    recorder.record(1);

    assertThat(countAt(PERIOD - 1)).isEqualTo(1);
  }

  @Test
  void valuesOlderThanTwoPeriods_areForgotten() {
    recorder.record(1);

    assertThat(countAt(PERIOD)).isEqualTo(1);
    assertThat(countAt(2 * PERIOD)).isZero();
  }

  /** Compares the counts with a list of all recorded values. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
  void result_coversBetweenOneAndTwoPeriods(int seed) {
    var random = new Random(seed);
    List<Long> recorded = new ArrayList<>();
    long now = 0;
    long lastRead = 0;
    long longestGap = 0;
    for (int i = 0; i < 500; i++) {
      now += random.nextInt(seed % 2 == 0 ? 10 : 50);
      if (random.nextBoolean()) {
        recorder.record(1);
        recorded.add(now);
        continue;
      }
      longestGap = Math.max(longestGap, now - lastRead);
      lastRead = now;
      long least = now - PERIOD;
      long most = now - 2 * (PERIOD + longestGap);
      assertThat(countAt(now))
          .as("number of latencies at the time %s", now)
          .isBetween(
              recorded.stream().filter(t -> t > least).count(),
              recorded.stream().filter(t -> t >= most).count());
    }
  }
}
