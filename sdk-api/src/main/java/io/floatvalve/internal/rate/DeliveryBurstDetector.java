package io.floatvalve.internal.rate;

/**
 * Recognises the messages that a dispatch rate limit of the broker has held back. A consumer cannot
 * see the broker's backlog, so it needs this evidence before {@link BrokerLimitDetector} may take a
 * low rate for a limit.
 *
 * <p>A throttling broker delivers the messages of a second at once, and then pauses. So a message
 * counts as held back if the consumer was idle for more than 300 ms within the last 1.5 s, the
 * message arrives within 20 ms of the previous one, and it was stored more than 1 s ago. For
 * example, a limit of 500 per second causes bursts of 500 old messages, about 1 s apart.
 *
 * <p>A consumer that has used up its own prefetch is idle too, but only for one round trip. So the
 * idle time must also be clearly longer than that. Not thread-safe.
 */
public final class DeliveryBurstDetector {
  private static final long MILLI = 1_000_000;
  private static final long MIN_IDLE_NANOS = 300 * MILLI;
  private static final long MARGIN_NANOS = 75 * MILLI; // for the timer and delayed acks
  private static final long MAX_BURST_NANOS = 1_500 * MILLI;
  private static final long MAX_GAP_IN_A_BURST_NANOS = 20 * MILLI;
  private static final long MIN_AGE_NANOS = 1_000 * MILLI;

  private long arrivedNanos;
  private long busyNanos;
  private boolean idle; // at the last tick, and ever since
  private long minIdleNanos;
  private long pausedNanos; // when the consumer had last been idle for long

  public DeliveryBurstDetector(long now) {
    arrivedNanos = now;
    busyNanos = now;
    pausedNanos = now - MAX_BURST_NANOS;
  }

  /** {@code idle} says that the consumer has no message, and would take one. */
  public void tick(long now, boolean idle, long roundTripNanos) {
    this.idle = idle;
    minIdleNanos = Math.max(MIN_IDLE_NANOS, roundTripNanos + MARGIN_NANOS);
    measureIdleTime(now);
  }

  private void measureIdleTime(long now) {
    if (!idle) {
      busyNanos = now;
    } else if (now - busyNanos > minIdleNanos) {
      pausedNanos = now;
    }
  }

  /** Must be called for each message, with the times at which it arrived and was stored. */
  public boolean wasHeldBack(long arrived, long stored) {
    measureIdleTime(arrived); // an idle consumer has few ticks
    idle = false;
    boolean inBurst = arrived - arrivedNanos < MAX_GAP_IN_A_BURST_NANOS;
    arrivedNanos = arrived;
    busyNanos = arrived;
    return inBurst && arrived - pausedNanos < MAX_BURST_NANOS && arrived - stored > MIN_AGE_NANOS;
  }
}
