package io.floatvalve.internal.spi;

/** What a builder can decide. Calls that exclude each other are one setting. */
public enum Setting {
  SUBSCRIPTION,
  CONCURRENCY,
  PREFETCH,
  MEMORY_LIMIT,
  RATE_LIMIT,
  ORDER,
  RETRY_DELAYS,
  MAX_ATTEMPTS,
  /** Whether a message that keeps failing becomes a dead letter or is discarded. */
  GIVING_UP,
  NO_RETRY_ON,
  BACK_OFF_ON,
  HANDLER_TIMEOUT,
  TIMEOUT,
  RESEND_UNCONFIRMED,
  MAX_IN_FLIGHT,
  BLOCK_IF_QUEUE_FULL
}
