package io.floatvalve.internal.spi;

import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Describes a republished message: whether it is a retry or a dead letter, and the values of its
 * headers.
 *
 * @param deadLetter true for a dead letter, false for a retry
 * @param attempts how many attempts have failed; 0 only with an {@code outageFailure}
 * @param delay the delay before the retry, at most {@link Traits#longestDelay}; zero for a dead
 *     letter. If the broker supports only certain delays, the adapter uses the next longer one of
 *     {@code retryDelays}
 * @param reason why the message failed. The adapter shortens it if it is too long for a header
 * @param at the time at which the last attempt failed
 * @param headers whether the adapter adds its headers. False if a dead letter was too large with
 *     them
 * @param outageFailure the last outage failure of the message, which is an exception that matched
 *     {@code backOffOn}, or null. A retry stores this text in a header, for {@link
 *     Received#outageFailure}
 * @param firstOutageFailure the same for the first such failure, and {@link
 *     Received#firstOutageFailure}. Null until its {@code maxOutage} has begun
 */
public record RepublishDetails(
    boolean deadLetter,
    int attempts,
    Duration delay,
    String reason,
    Instant at,
    boolean headers,
    @Nullable String outageFailure,
    @Nullable String firstOutageFailure) {
  /** Creates the details of a copy to which the adapter adds headers. */
  public RepublishDetails(
      boolean deadLetter, int attempts, Duration delay, String reason, Instant at) {
    this(deadLetter, attempts, delay, reason, at, true, null, null);
  }

  public RepublishDetails withoutHeaders() {
    return new RepublishDetails(deadLetter, attempts, delay, reason, at, false, null, null);
  }
}
