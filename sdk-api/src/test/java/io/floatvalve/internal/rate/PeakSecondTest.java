package io.floatvalve.internal.rate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of {@link PeakSecond}, which finds the second with the highest message rate. */
class PeakSecondTest {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;

  /** All added amounts with their times. The expected values are calculated from this list. */
  private static final class RecordedAmounts {
    private final List<long[]> all = new ArrayList<>();

    private void recordAmount(long nanos, long amount) {
      all.add(new long[] {nanos, amount});
    }

    /**
     * Returns the highest sum of amounts in any period of this length. Only considers periods that
     * ended at most {@code withinNanos} before now.
     */
    private long highest(long length, long now, long withinNanos) {
      long highest = 0;
      long sum = 0;
      int from = 0;
      for (long[] each : all) {
        sum += each[1];
        while (all.get(from)[0] <= each[0] - length) {
          sum -= all.get(from++)[1];
        }
        if (each[0] > now - withinNanos) {
          highest = Math.max(highest, sum);
        }
      }
      return highest;
    }

    private long sum(long from) {
      return all.stream().filter(each -> each[0] > from).mapToLong(each -> each[1]).sum();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void busiestSecond_isCorrectForRandomTimes(long seed) {
    Random random = new Random(seed);
    long now = random.nextLong(-SECOND * 1_000, SECOND * 1_000);
    long begun = now;
    PeakSecond peaks = new PeakSecond(now);
    RecordedAmounts log = new RecordedAmounts();
    for (int i = 0; i < 3_000; i++) {
      now +=
          switch (random.nextInt(20)) {
            case 0 -> random.nextLong(3 * SECOND);
            case 1 -> random.nextInt(100) == 0 ? random.nextLong(90 * SECOND) : SECOND;
            default -> random.nextLong(40 * MILLI);
          };
      long amount = random.nextInt(4) == 0 ? random.nextInt(1_000) : 1;
      peaks.add(now, amount);
      log.recordAmount(now, amount);

      if (i % 50 == 0) {
        PeakSecond.Reading reading = peaks.reading(now);
        assertThat(reading.peak())
            .isBetween(
                log.highest(SECOND, now, 59 * SECOND),
                log.highest(SECOND + 10 * MILLI, now, 60 * SECOND + 10 * MILLI));
        assertThat(reading.average() * Math.min(60, Math.max(1, (now - begun) / 1e9)))
            .isBetween(
                log.sum(now - 59 * SECOND) * 0.98, log.sum(now - 60 * SECOND - 10 * MILLI) * 1.02);
      }
    }
  }

  @Test
  void busiestSecond_canStartAtAnyTime() {
    PeakSecond peaks = new PeakSecond(0);

    peaks.add(995 * MILLI, 500);
    peaks.add(1_994 * MILLI, 500);

    assertThat(peaks.reading(3 * SECOND).peak()).isEqualTo(1_000);
  }

  @Test
  void shortBurst_isVisibleInTheBusiestSecond() {
    PeakSecond peaks = new PeakSecond(0);

    for (int second = 0; second < 60; second++) {
      peaks.add(second * SECOND + second * 17 * MILLI % SECOND, second == 30 ? 900 : 10);
    }

    PeakSecond.Reading reading = peaks.reading(60 * SECOND - 1);
    assertThat(reading.average()).isCloseTo(25, within(1.0));
    assertThat(reading.peak()).isBetween(900L, 920L);
  }

  @Test
  void busiestSecond_isForgottenAfterAMinute() {
    PeakSecond peaks = new PeakSecond(0);
    peaks.add(0, 700);

    assertThat(peaks.reading(58 * SECOND).peak()).isEqualTo(700);
    assertThat(peaks.reading(61 * SECOND).peak()).isZero();
    assertThat(peaks.reading(600 * SECOND).peak()).isZero();
  }

  @Test
  void amountWithATimeInThePast_isAddedToTheLastSecond() {
    PeakSecond peaks = new PeakSecond(0);
    peaks.add(5 * SECOND, 3);
    peaks.add(SECOND, 4);

    assertThat(peaks.lastSecond(5 * SECOND)).isEqualTo(7);
  }

  @Test
  void recordingAnAmount_allocatesNoMemory() {
    PeakSecond peaks = new PeakSecond(0);
    var threads =
        (com.sun.management.ThreadMXBean) java.lang.management.ManagementFactory.getThreadMXBean();
    long now = 0;
    for (int i = 0; i < 20_000; i++) {
      peaks.add(now += MILLI, 1);
    }

    long before = threads.getCurrentThreadAllocatedBytes();
    for (int i = 0; i < 20_000; i++) {
      peaks.add(now += MILLI, 1);
    }
    long allocated = threads.getCurrentThreadAllocatedBytes() - before;

    // The measurement itself allocates some memory, but less than a byte for each call.
    assertThat(allocated).isLessThan(20_000);
  }

  @Test
  void average_coversAtMostTheLastMinute() {
    PeakSecond peaks = new PeakSecond(0);
    for (int second = 0; second <= 2; second++) {
      peaks.add(second * SECOND, 100);
    }
    assertThat(peaks.reading(2_495 * SECOND / 1_000).average()).isEqualTo(300 / 2.5);
    for (int second = 3; second <= 100; second++) {
      peaks.add(second * SECOND, 100);
    }

    PeakSecond.Reading reading = peaks.reading(100_495 * SECOND / 1_000);
    assertThat(reading.average()).isEqualTo(6_000 / 59.5);
  }

  @Test
  void rateOfTheLastSecond_isZeroAfterASilentSecond() {
    PeakSecond peaks = new PeakSecond(0);
    peaks.add(0, 7);

    assertThat(peaks.lastSecond(SECOND)).isEqualTo(7);
    assertThat(peaks.lastSecond(SECOND + SECOND / 100)).isZero();
  }
}
