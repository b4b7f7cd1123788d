package io.floatvalve.internal.health;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state and the counters of a publisher, read in one hold of its lock. Metrics, stall detection
 * and health all use this record.
 *
 * @param nanos the {@link System#nanoTime} of the reading
 * @param flow whether the broker blocks the connection
 * @param flowReason why the broker blocks the connection; empty if it does not
 * @param generation the number of the current channel, or of the last one if there is none
 * @param queued the messages in the send queue
 * @param queuedBytes the payload bytes of the messages in the send queue
 * @param inFlight the unconfirmed messages, including those that timed out
 * @param inFlightBytes the payload bytes of the unconfirmed messages
 * @param window the current limit on {@code inFlight}
 * @param oldestInFlight the age of the oldest unconfirmed message; zero if there is none
 * @param outcomes the number of outcomes of each kind
 * @param unconfirmed the number of outcomes other than {@code Confirmed}, by reason
 * @param retried how often messages were sent again
 * @param lateConfirms confirms that arrived after the publish timeout and did not change the
 *     outcome
 * @param lateNacks nacks that arrived after the publish timeout and did not change the outcome
 * @param answersOfOldChannels ignored confirms and nacks of replaced channels
 * @param answersForUnknownMessages ignored confirms and nacks for unknown messages
 * @param returnsOfUnknownMessages ignored returns of unknown messages
 * @param reopened how often a lost channel or connection was replaced
 * @param lastLoss why the last channel was lost; empty if none was lost
 * @param refusal the kind of error at the last attempt to open a channel, or null
 * @param waiters the callers that are blocked because the send queue is full
 * @param confirmedAfterOldest the confirmed messages that were sent after the oldest unconfirmed
 *     one
 * @param span the largest allowed value of {@code confirmedAfterOldest + inFlight}
 * @param windowFull whether messages wait because too many are unconfirmed
 * @param connectedNanos when the channel was last opened, reconnected or unblocked
 * @param blockedNanos when the broker blocked the connection; {@code nanos} if it is not blocked
 */
public record PublisherStatus(
    long nanos,
    State state,
    Flow flow,
    String flowReason,
    long generation,
    long queued,
    long queuedBytes,
    int inFlight,
    long inFlightBytes,
    int window,
    Duration oldestInFlight,
    Map<Kind, Long> outcomes,
    Map<Reason, Long> unconfirmed,
    long retried,
    long lateConfirms,
    long lateNacks,
    long answersOfOldChannels,
    long answersForUnknownMessages,
    long returnsOfUnknownMessages,
    long reopened,
    String lastLoss,
    BrokerException.@Nullable Kind refusal,
    int waiters,
    long confirmedAfterOldest,
    long span,
    boolean windowFull,
    long connectedNanos,
    long blockedNanos) {

  public long count(Kind kind) {
    return outcomes.getOrDefault(kind, 0L);
  }

  /**
   * Returns how many messages the broker has confirmed, nacked or returned, also after the publish
   * timeout.
   */
  public long answers() {
    return count(Kind.CONFIRMED)
        + count(Kind.RETURNED)
        + count(Kind.NACKED)
        + lateConfirms
        + lateNacks;
  }

  /** Returns whether messages are queued or unconfirmed, and the publisher is not closing. */
  public boolean hasWork() {
    return state != State.CLOSING && state != State.CLOSED && queued + inFlight > 0;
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

  /** Whether the broker blocks the connection. */
  public enum Flow {
    /**
     * Unknown, because the broker has not answered on this channel yet. RabbitMQ blocks a
     * connection only after the first publish.
     */
    UNKNOWN,
    /** The broker accepts messages. */
    FREE,
    /** The broker has blocked the connection. */
    BLOCKED
  }
}
