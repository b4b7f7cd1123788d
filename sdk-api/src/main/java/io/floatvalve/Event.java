package io.floatvalve;

import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/** An event that operators should know about. Floatvalve also writes each event to the log. */
public record Event(
    Instant time, Level level, Type type, String source, String text, @Nullable Throwable cause) {
  public enum Type {
    CONNECTED,
    CONNECTION_LOST,
    CONNECTION_BLOCKED,
    CONNECTION_UNBLOCKED,
    REFUSED_BY_BROKER,
    NOT_CONFIRMED,
    HANDLER_FAILED,
    HANDLER_SLOW,
    DEAD_LETTERED,
    DISCARDED,
    STALLED,
    THROTTLED,
    RATE_LIMIT_NEAR,
    BACKING_OFF,
    BACK_OFF_ENDED
  }
}
