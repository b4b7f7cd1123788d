package io.floatvalve;

import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/**
 * Something that operators should know about, such as a lost connection. Floatvalve writes events
 * to the log, and passes them to the listeners that were added with {@code onEvent}.
 *
 * @param time when it happened
 * @param level the level at which it is logged
 * @param type what happened
 * @param source the publisher or consumer, such as {@code consumer 'orders'}, or the broker
 * @param text a description for people; its wording can change between versions
 * @param cause the exception that caused the event, or null
 */
public record Event(
    Instant time, Level level, Type type, String source, String text, @Nullable Throwable cause) {
  /** The kinds of events. */
  public enum Type {
    /** A connection or channel was opened, for the first time or again. */
    CONNECTED,
    /** A connection or channel was lost, or cannot be opened. Floatvalve keeps trying. */
    CONNECTION_LOST,
    /** The broker accepts no messages, for example during a memory or disk alarm. */
    CONNECTION_BLOCKED,
    /** The broker accepts messages again. */
    CONNECTION_UNBLOCKED,
    /**
     * The broker has rejected a request, for example because a permission or a queue is missing.
     */
    REFUSED_BY_BROKER,
    /** Published messages were not confirmed. */
    NOT_CONFIRMED,
    /** An attempt to handle a message has failed. */
    HANDLER_FAILED,
    /** A handler, or a callback of a publish future, has been running for a long time. */
    HANDLER_SLOW,
    /** A message was moved to the dead letters. */
    DEAD_LETTERED,
    /** A message was deleted without being handled successfully. */
    DISCARDED,
    /**
     * Messages cannot move on. Either they have waited for a long time and none was processed or
     * confirmed, or a step has failed, such as receiving, acknowledging or dead-lettering a
     * message, or a consumer has paused itself. The text says which. A call that takes as long as
     * usual is no stall.
     */
    STALLED,
    /** The broker limits the rate. */
    THROTTLED,
    /** The rate has reached 80 % of one of the application's own rate limits. */
    RATE_LIMIT_NEAR,
    /** A consumer slows down because of exceptions that match {@code backOffOn}. */
    BACKING_OFF,
    /** A consumer that had slowed down runs at full speed again. */
    BACK_OFF_ENDED
  }
}
