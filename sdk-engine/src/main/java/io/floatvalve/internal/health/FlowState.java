package io.floatvalve.internal.health;

/** Whether a publisher or consumer is making progress with its messages. */
public enum FlowState {
  FLOWING,
  /**
   * No messages are waiting in this process. Only the broker's statistics show whether the queue
   * contains messages.
   */
  IDLE,
  /** The broker says that it sends all messages to another consumer. */
  STANDBY,
  /** Messages are waiting, and none is processed. */
  STALLED,
  /** The application has paused the consumer, or has not set a handler. */
  WAITING,
  DISCONNECTED,
  /** The publisher or consumer is closing or closed. */
  ENDING
}
