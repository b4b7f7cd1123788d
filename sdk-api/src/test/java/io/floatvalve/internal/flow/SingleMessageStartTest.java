package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SingleMessageStartTest {
  @ParameterizedTest
  @CsvSource({"5, true", "8, false"})
  void singleMessagesEndAfterTenSeconds_unlessTheCrashesContinue(int deliveries, boolean ends) {
    SingleMessageStart start = new SingleMessageStart(4, 400);
    start.setActive(true);
    start.received(deliveries, 0);

    assertThat(start.endIfDue(11_000_000_000L)).isEqualTo(ends);
  }
}
