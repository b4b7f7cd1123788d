package io.floatvalve.internal.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class ReplayBatchSizeTest {
  private final ReplayBatchSize size = new ReplayBatchSize(1);

  private void sendFullBatches(long waitMillis) {
    for (int i = 0; i < 30; i++) {
      size.record(size.get(), TimeUnit.MILLISECONDS.toNanos(waitMillis));
    }
  }

  @ParameterizedTest
  @CsvSource({"5,5,25", "1000,5,25", "5,300,1000", "2500,2500,1000", "1000,20000,1"})
  void size_followsTheLatestWaits(long earlierMillis, long latestMillis, int expected) {
    sendFullBatches(earlierMillis);
    sendFullBatches(latestMillis);

    assertThat(size.get()).isEqualTo(expected);
  }

  @Test
  void batchThatWasNotFull_countsOnlyIfItTookTooLong() {
    sendFullBatches(1_000);

    size.record(10, TimeUnit.SECONDS.toNanos(1));
    assertThat(size.get()).isEqualTo(1_000);

    size.record(10, TimeUnit.SECONDS.toNanos(12));
    assertThat(size.get()).isEqualTo(5);
  }

  /** The broker confirms a batch at once, and the next one when the quota has recovered. */
  @ParameterizedTest
  @ValueSource(doubles = {0.3, 1, 10, 100, 1_000})
  void underAQuota_aWaitTakesAtMostHalfOfTheTimeout(double perSecond) {
    int previous = 0;
    for (int i = 0; i < 200; i++) {
      double seconds = previous / perSecond;
      assertThat(seconds).isLessThanOrEqualTo(15);
      previous = size.get();
      size.record(previous, (long) (seconds * 1e9));
    }
  }
}
