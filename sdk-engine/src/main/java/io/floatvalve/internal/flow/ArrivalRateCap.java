package io.floatvalve.internal.flow;

/**
 * Caps the adaptive prefetch at the number of messages that arrive in a quarter of a second plus
 * the travel time of the {@link PrefetchRule}. With light traffic, a higher prefetch makes nothing
 * faster. But if the process freezes or loses its network, the broker would keep sending it
 * messages that other consumers could handle.
 *
 * <p>The rate is measured once a second. The cap is at least 16, and at least twice the number of
 * messages that can be in handlers. For example, 16 handlers that receive 400 messages a second
 * from a broker nearby have a cap of 100. If messages arrive at more than twice the rate that the
 * cap is meant for, the cap is lifted. It returns when the rate no longer doubles from one second
 * to the next.
 *
 * <p>Not thread-safe.
 */
final class ArrivalRateCap {
  private static final int MIN_LIMIT = 16;
  private static final int NO_LIMIT = Integer.MAX_VALUE;
  private static final double PERIOD_NANOS = 250_000_000;

  private final int minLimit;
  private double periods = 1;
  private int limit;
  private long arrivedBefore;

  // Since the last measurement.
  private long arrived;

  ArrivalRateCap(int inHandlers) {
    minLimit = Math.max(MIN_LIMIT, 2 * inHandlers);
    limit = minLimit; // a quorum queue can lower a prefetch only while it is used up
  }

  int limit() {
    return limit;
  }

  /** Records an arrival. Lifts the cap at twice the rate for which it was chosen. */
  void received() {
    arrived++;
    if (arrived * periods / 8 > limit) {
      limit = NO_LIMIT;
    }
  }

  /** Must be called about once a second, with the time since the last call. */
  void measure(long nanos, double travelNanos) {
    periods = 1 + travelNanos / PERIOD_NANOS;
    boolean grows = limit == NO_LIMIT && arrived > 2 * arrivedBefore;
    if (arrived > 0 && !grows) {
      limit = (int) Math.max(minLimit, arrived * periods * PERIOD_NANOS / nanos);
    }
    arrivedBefore = arrived;
    arrived = 0;
  }
}
