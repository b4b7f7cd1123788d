package io.floatvalve.internal.flow;

/**
 * How fast the handlers of a consumer would be if they never waited for a message. It is the mean
 * over a period, so that one slow message among many changes little.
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
