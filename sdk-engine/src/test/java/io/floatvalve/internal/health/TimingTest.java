package io.floatvalve.internal.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.latency.LatencyRecorder;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class TimingTest {
  @Test
  void quickFailures_doNotLowerTheUsualTime_evenIfMoreOfThemWereRead() {
    var calls = new LatencyRecorder("calls", new ReentrantLock());
    var failed = new LatencyRecorder("failed", new ReentrantLock());
    IntStream.range(0, 10).forEach(i -> calls.record(100_000_000));
    IntStream.range(0, 90).forEach(i -> calls.record(400_000));
    IntStream.range(0, 91).forEach(i -> failed.record(400_000));

    Timing usual =
        Timing.without(LatencyRecorder.snapshot(List.of(calls, failed)), "calls", "failed");

    assertThat(usual.count()).isEqualTo(10);
    assertThat(usual.p50().toMillis()).isEqualTo(100);
  }
}
