package io.floatvalve.internal.memory;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class MemoryLimitTest {
  /** With {@code -Xmx1g}, the parallel collector reports 910 MiB, and the serial one 989. */
  @ParameterizedTest
  @CsvSource({"128, 4", "512, 16", "910, 32", "989, 32", "1000000000, 32"})
  void default_followsAHeapBelowOneGigabyte(long heap, long limit) {
    assertThat(MemoryLimit.scaled(32 << 20, heap << 20).bytes()).isEqualTo(limit << 20);
  }
}
