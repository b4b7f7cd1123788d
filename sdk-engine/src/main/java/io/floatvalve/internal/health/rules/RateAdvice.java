package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.bytes;
import static io.floatvalve.internal.health.TextFormat.rate;

import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import java.util.List;

/**
 * Writes the texts for a rate limit that was detected at the broker: the measured rate, and the
 * advice to set a {@code RateLimit} of 90 % of it.
 */
public final class RateAdvice {
  /** Brokers measure roughly, so the application's limit must be a little lower. */
  private static final double SAFE_SHARE = 0.9;

  private RateAdvice() {}

  public static String describe(BrokerLimitDetector.Rate limit, boolean publishes) {
    return "it %s %s messages and %s per second, although more are waiting"
        .formatted(
            publishes ? "confirms" : "delivers",
            rate(limit.messagesPerSecond()),
            bytes((long) limit.bytesPerSecond()));
  }

  /**
   * Suggests both kinds of limit, because messages of equal size do not show whether the broker
   * counts messages or bytes.
   */
  static String rateLimitToSet(BrokerLimitDetector.Rate limit) {
    return "set RateLimit.messagesPerSecond(%s), or RateLimit.bytesPerSecond(%s) for a limit in bytes"
            .formatted(safe(limit.messagesPerSecond()), safe(limit.bytesPerSecond()))
        + ", or ask for a higher limit. If there is none, check the network and the broker's load";
  }

  private static long safe(double perSecond) {
    return Math.max(1, (long) (SAFE_SHARE * perSecond));
  }

  /**
   * Returns the finding for a consumer whose republishing is throttled. {@code copies} names what
   * it republishes, such as "retries".
   */
  public static Finding copiesThrottled(
      String copies, BrokerLimitDetector.Rate limit, int waiting) {
    return new Finding(
        "publishing-throttled",
        "the broker limits the rate of " + copies + ": " + describe(limit, true),
        List.of(waiting + " wait to be sent, so the consumer receives fewer messages"),
        "find out why so many messages fail, or ask for a higher limit. Nothing is lost");
  }
}
