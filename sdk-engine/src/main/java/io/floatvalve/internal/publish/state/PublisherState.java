package io.floatvalve.internal.publish.state;

/**
 * The state machine of a publisher. A state answers two questions: whether new messages are
 * accepted into the send queue, and whether queued messages are sent. It combines the state of the
 * connection (missing, open or blocked) with whether the application has called {@code close},
 * because a closing publisher still tries to send what it has accepted. {@link #on} has all
 * transitions.
 */
public enum PublisherState {
  /** There is no channel. Messages are accepted and wait in the send queue. */
  RECOVERING(true, false),
  /** Messages are accepted and sent. */
  OPEN(true, true),
  /** The broker blocks the connection. Messages are accepted and wait in the send queue. */
  BLOCKED(true, false),
  /** No more messages are accepted. There is no channel. Queued messages wait. */
  CLOSING_RECOVERING(false, false),
  /** No more messages are accepted. Queued messages are sent. */
  CLOSING(false, true),
  /** No more messages are accepted. The broker blocks the connection. Queued messages wait. */
  CLOSING_BLOCKED(false, false),
  /** The publisher is closed. All messages have an outcome. */
  CLOSED(false, false);

  public enum Event {
    /** A channel was opened, or the client library has reconnected. */
    CONNECTED,
    /** The broker has blocked the connection. */
    BLOCKED,
    UNBLOCKED,
    /** The channel or the connection was lost. */
    LOST,
    /** The application has called {@code close}. */
    CLOSE,
    /** Closing is complete. */
    CLOSED
  }

  private final boolean accepts;
  private final boolean sends;

  PublisherState(boolean accepts, boolean sends) {
    this.accepts = accepts;
    this.sends = sends;
  }

  public boolean accepts() {
    return accepts;
  }

  public boolean sends() {
    return sends;
  }

  boolean closing() {
    return !accepts;
  }

  /** Returns the state after an event. */
  PublisherState on(Event event) {
    if (this == CLOSED) {
      return CLOSED;
    }
    return switch (event) {
      case CONNECTED -> closing() ? CLOSING : OPEN;
      case BLOCKED -> connected() ? (closing() ? CLOSING_BLOCKED : BLOCKED) : this;
      case UNBLOCKED -> connected() ? (closing() ? CLOSING : OPEN) : this;
      case LOST -> closing() ? CLOSING_RECOVERING : RECOVERING;
      case CLOSE ->
          switch (this) {
            case RECOVERING -> CLOSING_RECOVERING;
            case OPEN -> CLOSING;
            case BLOCKED -> CLOSING_BLOCKED;
            default -> this;
          };
      case CLOSED -> CLOSED;
    };
  }

  private boolean connected() {
    return this != RECOVERING && this != CLOSING_RECOVERING;
  }
}
