package io.floatvalve.internal.spi;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The consumer timeout and the delivery limit of a {@link ReceiveLink}. No method waits. */
public interface BrokerLimits {
  BrokerLimits NONE = new BrokerLimits() {};

  /**
   * Returns how long a message may be unacknowledged before the broker closes the channel. Returns
   * a very long duration if the limit is unknown.
   */
  default Duration consumerTimeout() {
    return Duration.ofSeconds(Long.MAX_VALUE);
  }

  /** Returns whether the channel was lost because of the broker's consumer timeout. */
  default boolean hasTimedOut() {
    return false;
  }

  /**
   * Returns whether a consumer may fetch more messages to find a new one behind the redelivered
   * ones. The broker must tell them apart, and no low delivery limit may put them at risk.
   */
  default boolean mayLookBehindRedeliveries() {
    return false;
  }

  /**
   * Describes an unacknowledged message that the broker would soon drop if further channels were
   * closed with it; null if there is none. Also works for a lost channel.
   */
  default @Nullable String nearDeliveryLimit() {
    return null;
  }

  /**
   * Returns whether a paused consumer should delay the first {@link ReceiveLink#setPrefetch} until
   * it resumes.
   */
  default boolean staysUnsubscribedInPause() {
    return false;
  }
}
