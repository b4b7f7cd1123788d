package io.floatvalve.internal.flow;

/**
 * Estimates how many messages the handlers of a consumer could finish in a given time if they never
 * had to wait for one. The {@link PrefetchRule} uses that to prefetch no more than they can handle
 * soon.
 *
 * <p>The speed is the number of messages that can be handled at once, divided by the mean handling
 * time. The mean is taken over periods of at least 250 ms. So one slow message among many changes
 * little. For example, 16 handlers that take 100 ms each can finish 160 messages a second. If the
 * speed doubles, the estimate follows without waiting for the end of the period.
 */
final class HandlerSpeed {
  private static final long PERIOD_NANOS = 250_000_000;

  private double handlerNanos;
  private double perNano;

  // Of the current period.
  private long startNanos;
  private long count;
  private double totalNanos;
  private int mostAtOnce;

  void record(long now, long nanos, int atOnce) {
    if (!isKnown()) {
      startNanos = now;
    }
    count++;
    totalNanos += (double) Math.max(1, nanos);
    mostAtOnce = Math.max(mostAtOnce, atOnce);
    boolean ended = now - startNanos >= PERIOD_NANOS;
    // Handlers that continue after a hang need their messages before the period ends.
    boolean muchFaster = count > atOnce && mostAtOnce * (count / totalNanos) > 2 * perNano;
    if (ended || muchFaster || !isKnown()) {
      handlerNanos = totalNanos / count;
      perNano = mostAtOnce / handlerNanos;
      startNanos = now;
      forgetPeriod();
    }
  }

  /** Lets the next call decide alone, because the earlier ones say nothing about it. */
  void forgetPeriod() {
    count = 0;
    totalNanos = 0;
    mostAtOnce = 0;
  }

  boolean isKnown() {
    return handlerNanos > 0;
  }

  double handlerNanos() {
    return handlerNanos;
  }

  double messagesIn(double nanos) {
    return perNano * nanos;
  }
}
