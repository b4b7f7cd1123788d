package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SingleMessageStartTest {
  private static SingleMessageStart started(int handlers, int batchSize) {
    var start = new SingleMessageStart(handlers, handlers * batchSize);
    start.setActive(true);
    return start;
  }

  @ParameterizedTest(name = "{2} in delivery {0}, with batches of {1}")
  @CsvSource({"1, 1, 0", "2, 1, 0", "3, 1, 64", "4, 1, 64", "3, 10, 64", "4, 10, 352"})
  void messagesThatSuggestACrash_comeOneByOne(int delivery, int batchSize, int expected) {
    var start = started(16, batchSize);

    int single = 0;
    for (int i = 0; i < 1_000; i++) {
      start.received(delivery, START);
      single += start.isActive() ? 1 : 0;
    }

    assertThat(single).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"7, true", "8, false"})
  void singleMessagesEndAfterTenSeconds_unlessTheCrashesContinue(int delivery, boolean ends) {
    var start = started(4, 100);
    start.received(delivery, START);
    start.received(delivery, START + 8 * SECOND);

    assertThat(start.endIfDue(START + 9 * SECOND)).isFalse();
    assertThat(start.endIfDue(START + 11 * SECOND)).isEqualTo(ends);
    assertThat(start.isActive()).isEqualTo(!ends);
  }

  @Test
  void timeBeforeTheFirstMessage_doesNotCount() {
    assertThat(started(16, 1).endIfDue(START + 60 * SECOND)).isFalse();
  }
}
