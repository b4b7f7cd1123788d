package io.floatvalve.internal.spi;

import org.jspecify.annotations.Nullable;

/**
 * What Spring's listener container needs of a delivery, because it decides about failures itself.
 */
public interface ContainerDelivery {
  /**
   * Leaves the message to the broker when the handler has returned. The consumer's own settings for
   * outages, attempts and dead letters take precedence.
   */
  void reject(Rejection how, @Nullable Throwable cause);

  /** Keeps the message in its place, without using an attempt. The consumer should be paused. */
  void postpone();

  /** Returns whether the consumer has {@code backOffOn}. */
  boolean waitsOutOutages();

  /** Returns whether the failure matches {@code backOffOn}. */
  boolean isOutage(Throwable failure);
}
