package io.floatvalve.rabbitmq.internal.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TagPriorityTest {
  @ParameterizedTest
  @CsvSource({
    "REPLACED_WITH_ALL_HANDLED, NORMAL, NORMAL,        STEPPING_DOWN",
    "REPLACED_WITH_UNHANDLED,   TOP,    TOP,           STEPPING_DOWN",
    "IDLE,                      NORMAL, STEPPING_DOWN, STEPPING_DOWN",
    "STEP_DOWN_ENDED,           NORMAL, TOP,           TOP"
  })
  void topPriority_endsOnlyWhenAllMessagesAreHandled(
      TagPriority.Event event,
      TagPriority fromNormal,
      TagPriority fromTop,
      TagPriority fromSteppingDown) {
    assertThat(Stream.of(TagPriority.values()).map(each -> each.after(event)))
        .containsExactly(fromNormal, fromTop, fromSteppingDown);
  }
}
