package io.floatvalve.internal.event;

import io.floatvalve.Event;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/** Creates events. The type of an event determines its log level. */
public final class Events {
  private Events() {}

  /**
   * Creates an event with the current time.
   *
   * @param source the publisher or consumer, such as {@code consumer 'orders'}, or the broker
   * @param text what happened, and what the user should do
   */
  public static Event of(Event.Type type, String source, String text) {
    return of(type, source, text, null);
  }

  /** Creates an event with an exception. The log shows its stack trace. */
  public static Event of(Event.Type type, String source, String text, @Nullable Throwable cause) {
    // Only the text of a STALLED event has several lines. Control characters in these lines are
    // already escaped.
    String printable = type == Event.Type.STALLED ? Printable.lines(text) : Printable.text(text);
    return new Event(Instant.now(), level(type), type, Printable.text(source), printable, cause);
  }

  private static Level level(Event.Type type) {
    return switch (type) {
      case CONNECTED, CONNECTION_UNBLOCKED, BACK_OFF_ENDED -> Level.INFO;
      case REFUSED_BY_BROKER, STALLED -> Level.ERROR;
      default -> Level.WARN;
    };
  }
}
