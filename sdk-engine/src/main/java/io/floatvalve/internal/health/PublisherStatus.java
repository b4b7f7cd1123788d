package io.floatvalve.internal.health;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state and the counters of a publisher at one moment. All values are read while the
 * publisher's lock is held once, so they agree with each other. Metrics, stall detection and health
 * checks all use this record.
 *
 * @param nanos the {@link System#nanoTime} of the reading
 */
public record PublisherStatus(
    long nanos,
    State state,
    Connection connection,
    Blocking blocking,
    Queued queued,
    InFlight inFlight,
    Window window,
    Outcomes outcomes,
    Ignored ignored) {

  /**
   * The channel on which the publisher sends.
   *
   * @param generation the number of the current channel, or of the last one if there is none
   * @param sinceNanos when the channel was last opened, reconnected or unblocked
   * @param reopened how often a lost channel or connection was replaced
   * @param lastLoss why the last channel was lost; empty if none was lost
   * @param openFailure why the broker did not accept the last attempt to open a channel, or null
   */
  public record Connection(
      long generation,
      long sinceNanos,
      long reopened,
      String lastLoss,
      BrokerException.@Nullable Kind openFailure) {}

  /**
   * Whether the broker blocks the connection, as RabbitMQ does during a memory or disk alarm.
   *
   * @param reason the broker's reason; empty if the connection is not blocked
   * @param sinceNanos when the broker blocked it; the time of the reading if it is not blocked
   */
  public record Blocking(boolean active, String reason, long sinceNanos) {}

  /**
   * The messages in the send queue.
   *
   * @param bytes the total size of their payloads and headers
   * @param blockedCallers how many threads wait in {@code publish} for space in the queue
   * @param rateLimited whether the first message waits for a rate limit of the application
   */
  public record Queued(long messages, long bytes, int blockedCallers, boolean rateLimited) {}

  /**
   * The messages that were sent and are not confirmed yet, including those that have timed out.
   *
   * @param bytes the total size of their payloads and headers
   * @param oldest the time since the oldest one was sent; zero if there is none
   * @param oldestBytes its size
   * @param confirmedAfterOldest how many messages were sent after that one and are confirmed
   */
  public record InFlight(
      int messages, long bytes, Duration oldest, int oldestBytes, long confirmedAfterOldest) {}

  /**
   * The limits on unconfirmed messages.
   *
   * @param size how many messages may be unconfirmed at present
   * @param full whether messages wait because too many are unconfirmed
   * @param span how many messages may be sent, counted from the oldest unconfirmed one
   */
  public record Window(int size, boolean full, long span) {}

  /**
   * The outcomes since the publisher was opened.
   *
   * @param byReason the number of outcomes other than {@code Confirmed}
   * @param resent how often messages were sent again
   */
  public record Outcomes(Map<Kind, Long> byKind, Map<Reason, Long> byReason, long resent) {}

  /**
   * The confirms and nacks that changed no outcome, because they arrived after the publish timeout.
   */
  public record Ignored(long lateConfirms, long lateNacks) {}

  public long count(Kind kind) {
    return outcomes.byKind.getOrDefault(kind, 0L);
  }

  /**
   * Returns how many messages the broker has confirmed, nacked or returned, also after the publish
   * timeout.
   */
  public long responses() {
    return count(Kind.CONFIRMED)
        + count(Kind.RETURNED)
        + count(Kind.NACKED)
        + ignored.lateConfirms
        + ignored.lateNacks;
  }

  /** Returns how many messages are queued or unconfirmed. */
  public long pending() {
    return queued.messages + inFlight.messages;
  }

  /** Returns whether a rate limit of the application is all that the messages wait for. */
  public boolean waitsOnlyForRateLimit() {
    return state == State.OPEN && queued.rateLimited && inFlight.messages == 0;
  }

  /** Returns whether messages wait for the broker, and the publisher is not closing. */
  public boolean hasWork() {
    return state != State.CLOSING
        && state != State.CLOSED
        && pending() > 0
        && !waitsOnlyForRateLimit();
  }

  public enum State {
    /** The publisher sends messages. */
    OPEN,
    /** The broker has blocked the connection. Messages wait in the send queue. */
    BLOCKED,
    /** There is no channel. The publisher tries to open one. */
    RECOVERING,
    /** The publisher accepts no more messages, and waits for the outcomes of earlier ones. */
    CLOSING,
    CLOSED
  }
}
