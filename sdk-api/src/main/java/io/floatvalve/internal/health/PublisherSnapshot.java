package io.floatvalve.internal.health;

import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The state and the measurements of a publisher at one moment, for {@link PublisherRules}.
 *
 * @param displayName the name for health reports, such as {@code publisher 'orders'}
 * @param broker the broker's product name and address
 * @param confirmSinceStart how long confirms took since the publisher was opened
 * @param longestPause the longest pause of this process in the last seconds, such as a garbage
 *     collection; zero if there was none
 * @param throttle whether the broker seems to limit the rate of publishing
 * @param peaks the busiest second and the rate limit, or null without a rate limit
 * @param view the broker's own statistics, or null if unknown
 */
public record PublisherSnapshot(
    String displayName,
    String broker,
    State state,
    Current current,
    Since since,
    Recent recent,
    Timing confirmSinceStart,
    Duration longestPause,
    Throttle throttle,
    @Nullable Peaks peaks,
    @Nullable BrokerStatistics view) {

  public enum State {
    OPEN,
    /** The broker has blocked the connection. */
    BLOCKED,
    /** The publisher has no connection or channel, and tries to open one. */
    RECOVERING,
    /** The publisher is closing or closed. */
    ENDING
  }

  /**
   * The current state of the channel and its messages.
   *
   * @param queued messages that wait to be sent
   * @param maxQueued how many may wait
   * @param waiters callers that are blocked because the send queue is full
   * @param inFlight unconfirmed messages
   * @param window the current limit on {@code inFlight}
   * @param maxWindow the largest value of {@code window}
   * @param confirmedAfterOldest confirmed messages that were sent after the oldest unconfirmed one
   * @param span the largest allowed value of {@code confirmedAfterOldest + inFlight}
   * @param oldest the time since the oldest unconfirmed message was sent; zero if there is none
   * @param blockedReason the broker's reason for blocking the connection, or empty
   * @param generation the number of the channel
   * @param reopened how often the channel was replaced
   * @param lastLoss why the last channel was lost, or empty
   * @param refusal the kind of error at the last attempt to open a channel, or null if there was
   *     none
   */
  public record Current(
      long queued,
      int maxQueued,
      int waiters,
      int inFlight,
      int window,
      int maxWindow,
      long confirmedAfterOldest,
      long span,
      Duration oldest,
      String blockedReason,
      long generation,
      long reopened,
      String lastLoss,
      BrokerException.@Nullable Kind refusal) {}

  /**
   * The time since the last occurrence of an event. If the event never occurred, the time since the
   * publisher was opened.
   *
   * @param opened the channel was opened, or the connection was restored
   * @param answered the broker confirmed, nacked or returned a message
   * @param blocked the broker blocked the connection; zero if it is not blocked
   * @param windowNotFull a message could be sent immediately, or there was none to send
   */
  public record Since(
      Duration opened, Duration answered, Duration blocked, Duration windowNotFull) {}

  /**
   * What happened in the last seconds.
   *
   * @param length the measured period
   * @param refused messages that were returned or nacked in the last minute
   * @param unknown messages that were sent, but not answered in time, in the last minute
   * @param notSent messages that were not sent before their publish timeout, in the last minute
   * @param confirm how long confirms took
   * @param queuedFor how long messages waited to be sent
   */
  public record Recent(
      Duration length,
      long confirmed,
      long refused,
      long unknown,
      long notSent,
      Timing confirm,
      Timing queuedFor) {}

  /** Returns whether a period was long enough, not counting pauses of this process. */
  boolean hasLasted(Duration passed, Duration enough) {
    return passed.minus(longestPause).compareTo(enough) >= 0;
  }
}
