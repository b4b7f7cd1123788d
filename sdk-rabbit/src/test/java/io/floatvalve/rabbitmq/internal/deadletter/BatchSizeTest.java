package io.floatvalve.rabbitmq.internal.deadletter;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Uses fixed times, because those of a real broker depend on its disk. */
final class BatchSizeTest {
  private final BatchSize size = new BatchSize();

  /** Finishes some batches, and returns the size that follows each. */
  private List<Integer> after(int batches, long brokerMillis, long millisPerMessage) {
    List<Integer> sizes = new ArrayList<>();
    for (int i = 0; i < batches; i++) {
      int count = size.get();
      size.record(
          count,
          100L * count,
          MILLISECONDS.toNanos(brokerMillis),
          MILLISECONDS.toNanos(millisPerMessage * count));
      sizes.add(size.get());
    }
    return sizes;
  }

  @Test
  void quickApplication_reachesTheLargestBatch() {
    assertThat(after(6, 200, 0)).containsExactly(4, 16, 64, 256, 1_000, 1_000);
  }

  @Test
  void largeMessages_fillAtMost8MiB() {
    after(6, 200, 0);

    size.record(10, 10L << 20, MILLISECONDS.toNanos(200), 0);

    assertThat(size.get()).isEqualTo(8);
  }

  @Test
  void steadyTimes_giveASteadySize() {
    assertThat(after(6, 200, 25)).containsExactly(4, 16, 16, 16, 16, 16);
  }

  @Test
  void brokerThatIsTwiceAsSlow_onlyDoublesTheBatch() {
    after(2, 200, 25);

    assertThat(after(2, 401, 25)).containsExactly(32, 32);
  }

  @Test
  void applicationThatTurnsSlow_getsSingleMessagesAtOnce() {
    after(6, 200, 0);

    assertThat(after(1, 200, 1_000)).containsExactly(1);
  }

  @ParameterizedTest
  @CsvSource({"4000, true", "5000, false"})
  void twoFullBatches_areAllowedAtOnce_onlyWithinTheBytesOfOne(long bytes, boolean allowed) {
    BatchSize full = new BatchSize();
    while (full.get() < 1_000) {
      assertThat(full.allowsTwoAtOnce()).isFalse();
      full.record(full.get(), full.get() * bytes, 1_000_000, 1);
    }

    assertThat(full.allowsTwoAtOnce()).isEqualTo(allowed);
  }
}
