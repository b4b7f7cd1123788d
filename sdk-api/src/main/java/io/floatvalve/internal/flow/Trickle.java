package io.floatvalve.internal.flow;

/**
 * Limits the prefetch while messages come one by one. More is of no use then, and the broker fills
 * it when the process freezes or is cut off. Not thread-safe.
 */
final class Trickle {
  private static final int MIN_LIMIT = 16;
  private static final double PERIOD_NANOS = 250_000_000;

  private static final int BURST = 6;
  private static final int MANY_BURSTS = 3;

  private final int minLimit;
  private int limit;
  private boolean ranEmpty = true;
  private int bursts; // since the last second without one

  // Since the last measurement.
  private long arrived;
  private boolean hadBurst;

  Trickle(int inHandlers) {
    minLimit = Math.max(MIN_LIMIT, 2 * inHandlers);
    limit = minLimit; // a quorum queue can lower a prefetch only while it is used up
  }

  int limit() {
    return limit;
  }

  /**
   * Twice the rate for which the limit was chosen ends it. So do repeated bursts, which show a
   * distant broker. A single one may only follow a pause of the process.
   */
  void received(int waiting) {
    arrived++;
    if (waiting == 0) {
      ranEmpty = true;
    } else if (ranEmpty && waiting >= BURST) {
      ranEmpty = false;
      hadBurst = true;
      bursts = Math.min(MANY_BURSTS, bursts + 1);
    }
    if (bursts == MANY_BURSTS || arrived / 8 > limit) {
      limit = Integer.MAX_VALUE;
    }
  }

  /** Must be called about once a second, with the time since the last call. */
  void measure(long nanos) {
    if (arrived > 0 && !hadBurst) {
      bursts = 0;
      limit = (int) Math.max(minLimit, arrived * PERIOD_NANOS / nanos);
    }
    arrived = 0;
    hadBurst = false;
  }
}
