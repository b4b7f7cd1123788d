package io.floatvalve.internal.publish.message;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Unconfirmed;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the failed attempts of one message that the {@code OutcomeDecider} sends again, the
 * time of its next attempt, and whether it must be sent alone because it may have made the broker
 * close a channel.
 *
 * <p>The final outcome must tell whether the broker may have stored the message in any attempt. So
 * unless the message is confirmed in the end, {@code Unknown} takes precedence over {@code Nacked},
 * and that over the others. For example, if the connection was lost during the first attempt, and
 * the message then timed out in the send queue, its outcome is {@code Unknown} and not {@code
 * NotSent}. Not thread-safe.
 */
public final class FailedAttempts {
  /** The earliest time of the next attempt. */
  long nextAttemptNanos;

  /**
   * Whether the message must be sent alone, after all other messages were confirmed. True if the
   * message may have caused the broker to close a channel. If the broker also closes the next
   * channel, no other message is affected.
   */
  boolean mustBeSentAlone;

  private int attempts;
  private @Nullable Unconfirmed worst;

  /** Returns how many attempts have failed. */
  public int attempts() {
    return attempts;
  }

  /** Adds a failed attempt after which the message is sent again. */
  public void add(Unconfirmed outcome) {
    attempts++;
    if (worst == null || rank(outcome) >= rank(worst)) {
      worst = outcome;
    }
  }

  /**
   * Returns the outcome of the message after its last attempt. If the last attempt failed, but the
   * broker may have stored the message in an earlier attempt, returns the outcome of the earlier
   * attempt.
   */
  public PublishOutcome combine(PublishOutcome last) {
    Unconfirmed earlier = worst;
    return earlier == null
            || last.kind() == PublishOutcome.Kind.CONFIRMED
            || rank(earlier) <= rank(last)
        ? last
        : earlier;
  }

  private static int rank(PublishOutcome outcome) {
    return switch (outcome.kind()) {
      case UNKNOWN -> 2;
      case NACKED -> 1;
      case CONFIRMED, RETURNED, NOT_SENT -> 0;
    };
  }

  public void setNextAttemptNanos(long value) {
    nextAttemptNanos = value;
  }

  public boolean mustBeSentAlone() {
    return mustBeSentAlone;
  }

  public void setMustBeSentAlone(boolean value) {
    mustBeSentAlone = value;
  }
}
