package io.floatvalve.internal.flow;

/**
 * Limits the prefetch while messages come one by one. More is of no use then, and the broker fills
 * it when the process freezes or is cut off. Not thread-safe.
 */
final class Trickle {
  private static final int MIN_LIMIT = 16;
  private static final double PERIOD_NANOS = 250_000_000;

  private final int minLimit;
  private int limit;

  // Since the last measurement.
  private long arrived;
  private int mostWaiting;

  Trickle(int inHandlers) {
    minLimit = Math.max(MIN_LIMIT, 2 * inHandlers);
    limit = minLimit; // a quorum queue can lower a prefetch only while it is used up
  }

  int limit() {
    return limit;
  }

  /** A burst, or twice the rate for which the limit was chosen, ends the limit at once. */
  void received(int waiting) {
    arrived++;
    mostWaiting = Math.max(mostWaiting, waiting);
    if (waiting >= limit / 2 || arrived / 8 > limit) {
      limit = Integer.MAX_VALUE;
    }
  }

  /** Must be called about once a second, with the time since the last call. */
  void measure(long nanos) {
    if (arrived > 0) {
      double needed = Math.max(4.0 * mostWaiting, arrived * PERIOD_NANOS / nanos);
      limit = (int) Math.max(minLimit, needed);
    }
    arrived = 0;
    mostWaiting = 0;
  }
}
