package io.floatvalve.internal.flow;

/**
 * Calculates the time within which the broker should be able to confirm a whole {@link
 * ConfirmWindow}. With the default timeout of 30 s, it is usually 6 s.
 *
 * <p>While no message waits, it is two thirds of the timeout, and at most 6 s. A backlog fills the
 * whole window, so that every confirm takes as long as the horizon. It therefore gets a shorter
 * one, about a fifth of the timeout.
 *
 * <p>The horizon must be well above the broker's own <i>delay</i>, which a smaller window would not
 * shorten. Otherwise the window would shrink with every round trip. For example, if RabbitMQ
 * confirms 5 s late, the horizon is 15 s.
 *
 * <p>On Pulsar, a late confirm cannot be told from a quota. So a publisher with a backlog slows
 * down if confirms take longer than the horizon, and speeds up slowly if they take over 2 s, or
 * over a fifteenth of the timeout.
 *
 * <p>Not thread-safe.
 */
final class ConfirmHorizon {
  private static final long SECOND = 1_000_000_000;

  /** A broker that reads nothing for much longer, as under a quota, also misses the heartbeats. */
  private static final long MAX_PAUSE_NANOS = 6 * SECOND;

  private final boolean hasQuotas;
  private final long withBacklog;
  private final long withoutBacklog;
  private final long longest;
  private long delay;

  ConfirmHorizon(long timeoutNanos, boolean hasQuotas) {
    this.hasQuotas = hasQuotas;
    withoutBacklog = Math.min(MAX_PAUSE_NANOS, timeoutNanos / 3 * 2);
    withBacklog =
        Math.min(
            withoutBacklog, Math.max(timeoutNanos / 5, Math.min(2 * SECOND, timeoutNanos / 2)));
    longest = hasQuotas ? withoutBacklog : timeoutNanos / 3 * 2;
  }

  long nanos(boolean backlog) {
    return Math.min(
        longest, Math.max(backlog ? withBacklog : withoutBacklog, (hasQuotas ? 2 : 3) * delay));
  }

  /** Returns how long a broker with a quota would pause after a whole window. */
  long longestPause() {
    return Math.min(MAX_PAUSE_NANOS, nanos(true));
  }

  /** Returns the part of the latency that cannot be caused by the window. */
  long certainDelay() {
    return hasQuotas ? 0 : delay;
  }

  /** Returns the shortest time over which the rate is measured. */
  long period() {
    return withBacklog / 5;
  }

  /**
   * A broker that is only slow confirms without pauses, so the silence before a confirm shows its
   * delay. But a quota causes pauses too. There, only the latency before a backlog counts.
   */
  void record(long latency, long silence, boolean waiting) {
    if (!hasQuotas) {
      delay = Math.min(latency, Math.max(delay, silence));
    } else if (!waiting || delay == 0) {
      delay = latency;
    }
  }

  void restart() {
    delay = 0;
  }
}
