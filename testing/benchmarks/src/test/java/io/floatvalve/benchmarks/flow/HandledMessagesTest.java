package io.floatvalve.benchmarks.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

final class HandledMessagesTest {
  private final HandledMessages messages =
      new HandledMessages(
          new FlowCase(
              "two keys",
              Handler.KEYED_BATCH,
              Source.QUORUM,
              Situation.FIRST_START,
              Workload.of(4, i -> Job.of(i % 2, 1))));

  @Test
  void keysMayOvertakeEachOther() {
    messages.end(messages.begin(List.of(1, 3)));
    messages.end(messages.begin(List.of(0, 2)));

    assertThat(messages.violations()).isEmpty();
  }

  @Test
  void startBeforeThePredecessorHasEnded_isOutOfOrder() {
    HandledMessages.Call first = messages.begin(List.of(0, 1, 3));
    HandledMessages.Call second = messages.begin(List.of(2));
    messages.end(first);
    messages.end(second);

    assertThat(messages.violations()).containsExactly("1 out of order");
  }

  @Test
  void duplicate_doesNotHideAMissingMessage() {
    messages.end(messages.begin(List.of(0, 1, 2)));
    messages.end(messages.begin(List.of(2)));

    assertThat(messages.timed()).isEqualTo(3);
    assertThat(messages.violations()).containsExactly("1 never handled");
  }
}
