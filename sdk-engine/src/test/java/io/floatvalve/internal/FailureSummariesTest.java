package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Events;
import java.io.IOException;
import org.junit.jupiter.api.Test;

final class FailureSummariesTest {
  private final FailureSummaries log = new FailureSummaries();

  private static Event failure(String source, int message, Exception cause) {
    return Events.of(Event.Type.HANDLER_FAILED, source, "message " + message, cause);
  }

  @Test
  void firstOfEachKind_isLogged_andTheOthersAreCounted() {
    for (int i = 0; i < 3_000; i++) {
      assertThat(log.add(failure("a", i, new IOException())) != null).isEqualTo(i == 0);
    }
    assertThat(log.add(failure("b", 0, new IOException()))).isNotNull();
    assertThat(log.add(failure("a", 0, new IllegalStateException()))).isNotNull();

    assertThat(log.endPeriod())
        .extracting(Event::text)
        .containsExactly("2999 more failures with java.io.IOException; the last: message 2999");
    assertThat(log.endPeriod()).isEmpty();
    assertThat(log.add(failure("a", 0, new IOException()))).isNotNull();
  }

  @Test
  void eachDiscardedMessage_keepsItsLine() {
    Event discarded = Events.of(Event.Type.DISCARDED, "a", "message 1", new IOException());
    assertThat(log.add(discarded).cause()).isNotNull();
    assertThat(log.add(discarded))
        .extracting(Event::text, Event::cause)
        .containsExactly("message 1", null);
  }

  @Test
  void deadLettersWithoutAnException_areCountedToo() {
    for (int i = 0; i < 3; i++) {
      Event event = Events.of(Event.Type.DEAD_LETTERED, "a", "message " + i);
      assertThat(log.add(event) != null).isEqualTo(i == 0);
    }

    assertThat(log.endPeriod())
        .extracting(Event::text)
        .containsExactly("2 more failures; the last: message 2");
  }
}
