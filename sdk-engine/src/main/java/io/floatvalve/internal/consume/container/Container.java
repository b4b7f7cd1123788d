package io.floatvalve.internal.consume.container;

import io.floatvalve.internal.consume.state.HandlerTraits;

/** What a consumer asks of the Spring listener container that it feeds. It holds no lock then. */
public interface Container {
  /**
   * Opens Spring's own connection, before the consumer subscribes. At the first call, an alarm
   * could already block that. While this throws, the consumer leaves its messages to other
   * instances.
   */
  void connect();

  /**
   * Called before an unordered consumer subscribes. If this returns true, it never does, because
   * the container replaces it with an ordered one.
   *
   * @param singleActive whether the broker has said that the queue has a single active consumer
   */
  boolean replacesUnordered(boolean singleActive);

  /** Returns whether the listener has started already, and only changes its consumers. */
  boolean isRunning();

  /** Returns whether Spring creates a span for each message. */
  boolean createsSpans();

  /** The container awaits its own round trips, and lets the application choose where to reply. */
  default HandlerTraits traits() {
    return new HandlerTraits(
        /* reportsItsOutput= */ true, /* repliesAnywhere= */ true, this::createsSpans);
  }
}
