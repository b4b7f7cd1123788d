package io.floatvalve.internal.spi.start;

/**
 * Names the settings of a builder, so that it can record which ones were set. Defaults from the
 * application's configuration apply only to the others. Methods that exclude each other, such as
 * {@code ordered} and {@code orderedBy}, are one setting.
 */
public enum Setting {
  SUBSCRIPTION,
  CONCURRENCY,
  PREFETCH,
  MEMORY_LIMIT,
  RATE_LIMIT,
  ORDER,
  SINGLE_CONSUMER,
  RETRY_DELAYS,
  MAX_ATTEMPTS,
  /** Whether a message that keeps failing becomes a dead letter or is discarded. */
  GIVING_UP,
  NO_RETRY_ON,
  BACK_OFF_ON,
  MAX_OUTAGE,
  HANDLER_TIMEOUT,
  TIMEOUT,
  RESEND_UNCONFIRMED,
  MAX_IN_FLIGHT,
  BLOCK_IF_QUEUE_FULL,
  FAIL_FAST,
  BEST_EFFORT
}
