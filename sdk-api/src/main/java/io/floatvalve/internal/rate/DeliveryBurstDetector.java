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
 * <p>A consumer that has used up its own prefetch is idle too, for one round trip. So the idle time
 * must also be clearly longer than that. But no measurement says how long the next round trip will
 * take. So if the broker is distant, a pause of any length is no evidence after messages that may
 * have used up the prefetch. Half of it is enough for that, because Pulsar's client returns permits
 * in halves, and idle partitions hold some. For example, after 50 messages, a pause counts with a
 * prefetch of 200, but not with one of 80.
 *
 * <p>A broker is near if a round trip explains less than half of the shortest pause. There, a
 * consumer often uses up its prefetch several times in one burst. Not thread-safe.
 */
public final class DeliveryBurstDetector {
  private static final long MILLI = 1_000_000;
  private static final long MIN_IDLE_NANOS = 300 * MILLI;
  private static final long NEAR_NANOS = MIN_IDLE_NANOS / 2;
  private static final long MARGIN_NANOS = 75 * MILLI; // for the timer and delayed acks
  private static final long MAX_BURST_NANOS = 1_500 * MILLI;
  private static final long MAX_GAP_IN_A_BURST_NANOS = 20 * MILLI;
  private static final long MIN_AGE_NANOS = 1_000 * MILLI;

  private long arrivedNanos;
  private long busyNanos;
  private boolean idle; // at the last tick, and ever since
  private long minIdleNanos;
  private long pausedNanos; // when the consumer had last been idle for long
  private boolean near;
  private int permits; // while the consumer was last idle
  private int permitsAfterPause;
  private long arrivalsAfterPause;

  public DeliveryBurstDetector(long now) {
    arrivedNanos = now;
    busyNanos = now;
    pausedNanos = now - MAX_BURST_NANOS;
  }

  /**
   * Must be called regularly.
   *
   * @param idle whether the consumer has no message, and would take one
   * @param roundTripNanos 0 if unknown
   */
  public void tick(long now, boolean idle, long roundTripNanos) {
    this.idle = idle;
    near = roundTripNanos > 0 && roundTripNanos < NEAR_NANOS;
    minIdleNanos = Math.max(MIN_IDLE_NANOS, roundTripNanos + MARGIN_NANOS);
    measureIdleTime(now);
  }

  /** Records how many messages the broker may send. Must follow a {@link #tick}. */
  public void recordPermits(int unused) {
    if (idle) {
      permits = unused;
    }
  }

  private void measureIdleTime(long now) {
    if (!idle) {
      busyNanos = now;
    } else if (isInPause(now) && (near || 2 * arrivalsAfterPause < permitsAfterPause)) {
      pausedNanos = now;
    }
  }

  private boolean isInPause(long now) {
    return idle && now - busyNanos > minIdleNanos;
  }

  /** Must be called for each message, with the times at which it arrived and was stored. */
  public boolean wasHeldBack(long arrived, long stored) {
    measureIdleTime(arrived); // an idle consumer has few ticks
    if (isInPause(arrived)) {
      permitsAfterPause = permits;
      arrivalsAfterPause = 0;
    }
    arrivalsAfterPause++;
    idle = false;
    boolean inBurst = arrived - arrivedNanos < MAX_GAP_IN_A_BURST_NANOS;
    arrivedNanos = arrived;
    busyNanos = arrived;
    return inBurst && arrived - pausedNanos < MAX_BURST_NANOS && arrived - stored > MIN_AGE_NANOS;
  }
}
