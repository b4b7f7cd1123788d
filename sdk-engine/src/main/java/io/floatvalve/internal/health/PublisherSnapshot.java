package io.floatvalve.internal.health;

import io.floatvalve.internal.rate.Peaks;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The state and the measurements of a publisher at one moment, for {@code PublisherRules}.
 *
 * @param displayName the name for health reports, such as {@code publisher 'orders'}
 * @param maxWindow the largest limit on unconfirmed messages
 * @param confirmSinceStart how long confirms took since the publisher was opened
 * @param longestPause the longest pause of this process in the last seconds, such as a garbage
 *     collection; zero if there was none
 * @param throttle whether the broker seems to limit the rate of publishing
 * @param peaks the busiest second and the rate limit, or null without a rate limit
 * @param view the broker's own statistics, or null if unknown
 */
public record PublisherSnapshot(
    String displayName,
    PublisherStatus status,
    int maxWindow,
    Since since,
    Recent recent,
    Timing confirmSinceStart,
    Duration longestPause,
    Throttle throttle,
    @Nullable Peaks peaks,
    @Nullable BrokerStatistics view) {

  /**
   * The time since the last occurrence of an event. If the event never occurred, the time since the
   * publisher was opened.
   *
   * @param opened the channel was opened, or the connection was restored
   * @param responded the broker confirmed, nacked or returned a message, or the first one waited
   * @param blocked the broker blocked the connection; zero if it is not blocked
   * @param windowNotFull a message could be sent immediately, or there was none to send
   * @param decided the oldest future that waits for its callbacks got its outcome; zero if none
   *     waits
   */
  public record Since(
      Duration opened,
      Duration responded,
      Duration blocked,
      Duration windowNotFull,
      Duration decided) {}

  /**
   * What happened in the last seconds.
   *
   * @param length the measured period
   * @param rejected messages that were returned or nacked in the last minute
   * @param unknown messages that were sent, but not confirmed in time, in the last minute
   * @param notSent messages that were not sent before their publish timeout, in the last minute
   * @param confirm how long confirms took
   */
  public record Recent(
      Duration length, long confirmed, long rejected, long unknown, long notSent, Timing confirm) {}

  /** Returns whether a period was long enough, not counting pauses of this process. */
  public boolean hasLasted(Duration passed, Duration enough) {
    return passed.minus(longestPause).compareTo(enough) >= 0;
  }
}
