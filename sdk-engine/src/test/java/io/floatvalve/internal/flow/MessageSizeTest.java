package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class MessageSizeTest {
  private final MessageSize size = new MessageSize();

  private int fitInto32MiB() {
    return size.maxMessages(32 << 20, 1_000);
  }

  @Test
  void largeMessage_countsAtOnce_andIsForgottenSlowly() {
    size.record(10);
    size.record(1 << 20);
    assertThat(fitInto32MiB()).isEqualTo(32);

    IntStream.range(0, 35).forEach(i -> size.record(10));
    assertThat(fitInto32MiB()).isCloseTo(64, withinPercentage(10));
  }

  @Test
  void emptyPayloads_limitNothing() {
    size.record(0);

    assertThat(fitInto32MiB()).isEqualTo(1_000);
  }

  @Test
  void messageAboveTheLimit_isStillReceived() {
    size.record(100 << 20);

    assertThat(fitInto32MiB()).isEqualTo(1);
  }
}
