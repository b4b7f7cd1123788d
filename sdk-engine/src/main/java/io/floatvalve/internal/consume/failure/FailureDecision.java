package io.floatvalve.internal.consume.failure;

import io.floatvalve.internal.spi.Rejection;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * What must happen to a message that was not handled successfully, such as a retry or a move to the
 * dead letters. It comes from an exception, or from a call such as {@code Delivery.retry()}. It is
 * a value because it is made while the handler runs, and the {@code FailureHandler} carries it out
 * only after the handler has returned.
 *
 * @param delay the delay before the next attempt; null for the configured retry delay. For {@code
 *     BACK_OFF}, all calls of the consumer wait this long
 * @param reason why the message failed, for the log and for a header of the retry or dead letter;
 *     contains no secrets
 * @param cause the exception of the handler or codec, or null
 * @param request what the handler has asked for with {@code REJECT} or {@code REQUEUE}, else null
 */
public record FailureDecision(
    Kind kind,
    @Nullable Duration delay,
    String reason,
    @Nullable Throwable cause,
    @Nullable Request request) {
  /** A handler that decides about failures itself tells its own policy with this what it wants. */
  public interface Request {
    Rejection rejection();
  }

  public enum Kind {
    /** Retry the message. If this was the last attempt, dead-letter or discard it. */
    RETRY,
    /** Publish the message as a dead letter, without further attempts. */
    DEAD_LETTER,
    /** Acknowledge the message, although it was not processed. The broker does not redeliver it. */
    DISCARD,
    /**
     * The message cannot be decoded. Dead-letter it, or retry it if there is no dead letter queue.
     */
    UNREADABLE,
    /**
     * Let the message wait for another call, in the order of its key. The attempt does not count.
     */
    POSTPONE,
    /**
     * Let the message wait, because the handler's dependency is down. The attempt does not count.
     */
    BACK_OFF,
    /** Dead-letter or discard the message, as after its last attempt. */
    GIVE_UP,
    /** The handler gives the message up, and leaves it to the broker. */
    REJECT,
    /** The handler lets the broker deliver the message again. */
    REQUEUE
  }

  public static final FailureDecision POSTPONED =
      new FailureDecision(Kind.POSTPONE, null, "another message of its batch failed", null);

  public FailureDecision(
      Kind kind, @Nullable Duration delay, String reason, @Nullable Throwable cause) {
    this(kind, delay, reason, cause, null);
  }

  /** Returns whether the handler may receive the message again. */
  public boolean comesAgain() {
    return kind != Kind.DEAD_LETTER
        && kind != Kind.DISCARD
        && kind != Kind.GIVE_UP
        && kind != Kind.REJECT;
  }

  /** Returns false for an outage, and for an outcome that the handler has chosen. */
  public boolean isFailedAttempt() {
    return switch (kind) {
      case RETRY, UNREADABLE, REJECT, REQUEUE -> true;
      case DEAD_LETTER, DISCARD, POSTPONE, BACK_OFF, GIVE_UP -> false;
    };
  }

  /** Returns false if the handler has chosen to drop the message, or another message has failed. */
  public boolean isFailure() {
    return kind != Kind.DISCARD && kind != Kind.POSTPONE;
  }

  /** Returns whether the handler has asked for a retry after a certain time. */
  public boolean hasRequestedDelay() {
    return kind == Kind.RETRY && delay != null;
  }

  public FailureDecision as(Kind other) {
    return new FailureDecision(other, delay, reason, cause);
  }

  public static FailureDecision failed(Throwable cause) {
    return new FailureDecision(Kind.RETRY, null, FailureReason.of(cause), cause);
  }

  public static FailureDecision backOff(Throwable cause, @Nullable Duration retryAfter) {
    return new FailureDecision(Kind.BACK_OFF, retryAfter, FailureReason.of(cause), cause);
  }

  public static FailureDecision unreadable(Throwable cause) {
    return new FailureDecision(
        Kind.UNREADABLE, null, "cannot be decoded: " + FailureReason.of(cause), cause);
  }

  public static FailureDecision retry(@Nullable Duration delay) {
    return new FailureDecision(Kind.RETRY, delay, "the handler requested a retry", null);
  }

  public static FailureDecision deadLetter(String reason) {
    return new FailureDecision(Kind.DEAD_LETTER, null, reason, null);
  }

  public static FailureDecision discard(String reason) {
    return new FailureDecision(Kind.DISCARD, null, reason, null);
  }
}
