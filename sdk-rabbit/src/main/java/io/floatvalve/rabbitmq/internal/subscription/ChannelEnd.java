package io.floatvalve.rabbitmq.internal.subscription;

/** Why the channel of a consumer was closed. */
public enum ChannelEnd {
  CONSUMER_TIMEOUT,
  /** The broker's {@code consumer_max_per_channel} forbids a second consumer. */
  TOO_MANY_CONSUMERS,
  OTHER_FAILURE,
  CLOSED_BY_CLIENT;

  /** Interprets the text with which the broker has closed a channel or connection. */
  static ChannelEnd of(String reason) {
    if (reason.contains("PRECONDITION_FAILED") && reason.contains("timed out")) {
      return CONSUMER_TIMEOUT;
    }
    return reason.contains("of consumers per channel") ? TOO_MANY_CONSUMERS : OTHER_FAILURE;
  }
}
