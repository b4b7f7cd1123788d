package io.floatvalve.internal.event;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.event.Level;

final class EventsTest {
  @ParameterizedTest
  @ValueSource(
      strings = {"\r", "\u001b", "\u007f", "\u0085", "\u009b", "\u2028", "\u2029", "\u202e"})
  void controlCharacters_areReplaced(String character) {
    Event event = Events.of(Event.Type.DEAD_LETTERED, "consumer 'a" + character, "b" + character);

    assertThat(event.source() + event.text()).doesNotContain(character).contains("'a\\u", "b\\u");
  }

  @Test
  void lineBreakInAMessageId_isReplaced() {
    Event event = Events.of(Event.Type.DEAD_LETTERED, "consumer 'q'", "message id\nERROR lost");

    assertThat(event.text()).contains("id\\nERROR").doesNotContain("\n");
  }

  @Test
  void lineBreakInAnExceptionText_isReplaced() {
    var cause = new IllegalStateException("failed", new IllegalArgumentException("line 1\nline 2"));

    Throwable printed = Objects.requireNonNull(Printable.cause(cause));

    assertThat(printed).isNotSameAs(cause);
    assertThat(printed.getStackTrace()).isEqualTo(cause.getStackTrace());
    assertThat(printed.getCause())
        .hasMessage("java.lang.IllegalArgumentException: line 1\\nline 2");
    assertThat(Printable.cause(new IllegalStateException("fine"))).hasMessage("fine");
  }

  @Test
  void exceptionWhoseGetMessageThrows_isReportedByItsClass() {
    var cause =
        new RuntimeException() {
          @Override
          public String getMessage() {
            throw new IllegalStateException();
          }
        };

    assertThat(Printable.describe(cause)).contains("EventsTest");
  }

  private static final class ThrowingException extends RuntimeException {
    private static final long serialVersionUID = 1;

    @Override
    public String toString() {
      throw new IllegalStateException("caused by the test");
    }
  }

  @Test
  void exceptionWhoseToStringThrows_canBeLogged() {
    var suppressing = new IllegalStateException("outer");
    suppressing.addSuppressed(new ThrowingException());
    for (Throwable each :
        List.of(
            new ThrowingException(),
            new IllegalStateException("outer", new ThrowingException()),
            suppressing)) {
      var text = new StringWriter();

      Objects.requireNonNull(Printable.cause(each)).printStackTrace(new PrintWriter(text));

      assertThat(text.toString())
          .contains(each instanceof ThrowingException ? "ThrowingException" : "outer");
    }
  }

  @Test
  void event_hasTheLogLevelOfItsType() {
    assertThat(Events.of(Event.Type.CONNECTED, "a", "b").level()).isEqualTo(Level.INFO);
    assertThat(Events.of(Event.Type.HANDLER_FAILED, "a", "b").level()).isEqualTo(Level.WARN);
    assertThat(Events.of(Event.Type.STALLED, "a", "b").level()).isEqualTo(Level.ERROR);
  }
}
