package io.floatvalve.internal.latency;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.HdrHistogram.Histogram;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LatencyRecorderTest {
  private static final long THIRTY_DAYS = Duration.ofDays(30).toNanos();

  private final Lock lock = new ReentrantLock();

  private static Distribution stage(LatencyRecorder recorder) {
    return LatencyRecorder.snapshot(List.of(recorder)).stage("s").orElseThrow();
  }

  private void recordUnderLock(LatencyRecorder recorder, long nanos) {
    lock.lock();
    try {
      recorder.record(nanos);
    } finally {
      lock.unlock();
    }
  }

  /**
   * HdrHistogram throws an exception for values above its maximum. The recorder must not do this.
   */
  @Test
  void valuesAboveTheMaximum_areCountedAsTheMaximum() {
    var recorder = new LatencyRecorder("s", lock);
    for (long value : new long[] {THIRTY_DAYS + 1, 1_000 * THIRTY_DAYS, Long.MAX_VALUE, 0, 1}) {
      recorder.record(value);
    }
    recorder.record(THIRTY_DAYS);

    assertThat(stage(recorder).count()).isEqualTo(6);
    assertThat(stage(recorder).histogram().getMaxValue())
        .isCloseTo(THIRTY_DAYS, Percentage.withPercentage(1));
  }

  /** Latencies are negative if the clocks of two machines differ. */
  @Test
  void negativeLatencies_areIgnored() {
    var recorder = new LatencyRecorder("s", lock);
    recorder.record(-5);
    recorder.record(Long.MIN_VALUE);

    assertThat(LatencyRecorder.snapshot(List.of(recorder)).stage("s")).isEmpty();

    recorder.record(5_000_000);

    assertThat(stage(recorder).count()).isEqualTo(1);
    assertThat((double) stage(recorder).histogram().getValueAtPercentile(0))
        .isCloseTo(5e6, within(5e4));
  }

  @Test
  void stageWithoutValues_isOmitted() {
    assertThat(LatencyRecorder.snapshot(List.of(new LatencyRecorder("s", lock))).stage("s"))
        .isEmpty();
  }

  @Test
  void percentiles_equalThoseOfHdrHistogram() {
    var recorder = new LatencyRecorder("s", lock);
    Histogram own = new Histogram(1_000, THIRTY_DAYS, 2);
    for (long base = 1; base < THIRTY_DAYS; base = base * 5 / 4 + 1) {
      for (long value = base - 1; value <= base + 1; value++) {
        recorder.record(value);
        own.recordValue(value);
      }
    }
    own.recordValue(THIRTY_DAYS);
    recorder.record(THIRTY_DAYS);

    Histogram copy = stage(recorder).histogram();
    assertThat(copy.getTotalCount()).isEqualTo(own.getTotalCount());
    for (double p = 0; p <= 100; p += 0.25) {
      assertThat(copy.getValueAtPercentile(p))
          .as("percentile %s", p)
          .isEqualTo(own.getValueAtPercentile(p));
    }
  }

  @Test
  void intervals_containEachLatencyOnce() {
    var recorder = new LatencyRecorder("s", lock);
    LatencySnapshot start = LatencyRecorder.snapshot(List.of(recorder));
    recorder.record(1_000_000);
    LatencySnapshot one = LatencyRecorder.snapshot(List.of(recorder));
    LatencySnapshot first = one.since(start);
    for (int i = 0; i < 1_000; i++) {
      recorder.record(5_000_000);
    }
    LatencySnapshot two = LatencyRecorder.snapshot(List.of(recorder));
    LatencySnapshot second = two.since(one);
    recorder.record(1_000_000);

    assertThat(first.stage("s").orElseThrow().count()).isEqualTo(1);
    assertThat(first.stage("s").orElseThrow().histogram().getMaxValue()).isLessThan(2_000_000);
    assertThat(second.stage("s").orElseThrow().count()).isEqualTo(1_000);
    assertThat(second.stage("s").orElseThrow().histogram().getValueAtPercentile(0))
        .isGreaterThan(4_000_000);
    assertThat(two.since(two).stage("s")).as("an empty interval has no percentile").isEmpty();
  }

  @Test
  void latencies_areComplete_afterSeveralSnapshots() {
    var recorder = new LatencyRecorder("s", lock);
    Histogram own = new Histogram(1_000, THIRTY_DAYS, 2);
    for (long nanos : new long[] {5_000_000, 1, THIRTY_DAYS, 5_000_000, 700_000, 0}) {
      recorder.record(nanos);
      own.recordValue(nanos);
      assertThat(stage(recorder).histogram()).isEqualTo(own);
    }
    recorder.record(-1);
    recorder.record(Long.MAX_VALUE);

    assertThat(stage(recorder).count()).isEqualTo(7);
  }

  @Test
  void intervalsUnderLoad_containEachLatencyOnce() throws InterruptedException {
    var recorder = new LatencyRecorder("s", lock);
    int each = 200_000;
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 3; t++) {
      int seed = t;
      Thread thread =
          new Thread(
              () -> {
                Random random = new Random(seed);
                for (int i = 0; i < each; i++) {
                  recordUnderLock(recorder, (long) Math.exp(random.nextDouble() * 25));
                }
              });
      threads.add(thread);
    }
    threads.forEach(Thread::start);
    Histogram sum = new Histogram(1_000, THIRTY_DAYS, 2);
    LatencySnapshot before = new LatencySnapshot(Map.of());
    boolean alive = true;
    while (alive) {
      alive = threads.stream().anyMatch(Thread::isAlive);
      LatencySnapshot now = LatencyRecorder.snapshot(List.of(recorder));
      now.since(before).stage("s").ifPresent(stage -> sum.add(stage.histogram()));
      before = now;
    }

    assertThat(sum.getTotalCount()).isEqualTo(3L * each);
    Histogram all = stage(recorder).histogram();
    for (double p : new double[] {1, 50, 99, 100}) {
      assertThat(sum.getValueAtPercentile(p)).isEqualTo(all.getValueAtPercentile(p));
    }
  }

  @Test
  void snapshot_doesNotChange_ifMoreValuesAreRecorded() {
    var recorder = new LatencyRecorder("s", lock);
    recorder.record(1_000_000);
    var before = stage(recorder);
    for (int i = 0; i < 1_000; i++) {
      recorder.record(5_000_000);
    }

    assertThat(before.count()).isEqualTo(1);
    before.histogram().reset();
    assertThat(before.count()).isEqualTo(1);
    assertThat(stage(recorder).count()).isEqualTo(1_001);
    assertThat(stage(recorder).count()).as("count after another snapshot").isEqualTo(1_001);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void percentiles_areCorrectForRandomValues(int seed) {
    var random = new Random(seed);
    var recorder = new LatencyRecorder("s", lock);
    long[] samples = new long[20_000];
    for (int i = 0; i < samples.length; i++) {
      samples[i] = (long) Math.exp(Math.log(10_000) + random.nextDouble() * Math.log(1e5));
      recorder.record(samples[i]);
    }
    Arrays.sort(samples);

    for (double p : new double[] {1, 50, 90, 99, 99.9}) {
      long expected = samples[(int) Math.ceil(samples.length * p / 100) - 1];
      assertThat((double) stage(recorder).histogram().getValueAtPercentile(p))
          .as("percentile %s", p)
          .isCloseTo((double) expected, within(expected * 0.01 + 1_000));
    }
  }

  @Test
  void manyThreads_loseNoValues() throws InterruptedException {
    var recorder = new LatencyRecorder("s", lock);
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 4; t++) {
      Thread thread =
          new Thread(
              () -> {
                for (int i = 0; i < 50_000; i++) {
                  recordUnderLock(recorder, i);
                }
              });
      thread.start();
      threads.add(thread);
    }
    while (threads.stream().anyMatch(Thread::isAlive)) {
      LatencyRecorder.snapshot(List.of(recorder)); // this must not lose concurrent values
    }
    for (Thread thread : threads) {
      thread.join();
    }

    assertThat(stage(recorder).count()).isEqualTo(200_000);
  }
}
