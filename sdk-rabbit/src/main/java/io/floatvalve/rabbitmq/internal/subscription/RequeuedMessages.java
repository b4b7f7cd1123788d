package io.floatvalve.rabbitmq.internal.subscription;

/**
 * Estimates how many requeued messages an ordered consumer has still to receive from a quorum
 * queue.
 *
 * <p>The queue redelivers messages in the order in which they were requeued. If a channel receives
 * only some of them and is closed, those go behind the others. So a channel must receive them all,
 * even if its handlers make no progress. Not thread-safe.
 */
public final class RequeuedMessages {
  private static final int MIN_STEP = 32;

  private int expected;
  private boolean counted; // whether there are no more than expected
  private boolean anyReceived;

  /** The state that a closed channel leaves to the next one. */
  public record Estimate(int expected, boolean counted) {
    static final Estimate NONE = new Estimate(0, false);
  }

  RequeuedMessages(Estimate earlier) {
    expected = earlier.expected();
    counted = earlier.counted();
  }

  /**
   * Returns the estimate for the next channel.
   *
   * @param unacknowledged how many messages this channel had when it was closed
   * @param inTransit whether further messages may have been on their way
   */
  Estimate afterClosing(int unacknowledged, boolean inTransit) {
    return new Estimate(expected + unacknowledged, counted && !inTransit);
  }

  void received(boolean redelivered) {
    anyReceived = true;
    expected = redelivered ? Math.max(0, expected - 1) : 0;
    counted |= !redelivered;
  }

  /** Returns how many messages to request in addition to the unacknowledged ones. */
  int missing(int unacknowledged) {
    return counted || !anyReceived
        ? expected
        : Math.max(expected, Math.max(MIN_STEP, unacknowledged));
  }
}
