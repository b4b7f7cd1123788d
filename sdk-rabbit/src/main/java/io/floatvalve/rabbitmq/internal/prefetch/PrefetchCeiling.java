package io.floatvalve.rabbitmq.internal.prefetch;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The most messages that the adaptive prefetch of an ordered consumer may hold.
 *
 * <p>They could all have one key, so one handler must finish them in a quarter of the consumer
 * timeout. For example, 30 minutes and calls of 100 ms allow 4,500. And each restart brings them
 * all nearer to the delivery limit, so a low limit allows only 240. The ceiling is never below 64,
 * or too low to fill the handlers.
 *
 * <p>Guarded by the lock of the subscription.
 */
public final class PrefetchCeiling {
  private static final int NONE = PrefetchCalculator.MAX_PREFETCH;
  private static final int LOWEST = 64;
  private static final int UNDER_DELIVERY_LIMIT = 240;

  private final boolean quorum;
  private final boolean timesOut;
  private final int lowest;
  private int forTimeout;
  private int forDeliveryLimit = NONE;

  public PrefetchCeiling(ConsumedQueue queue, int handlers) {
    quorum = queue.isOrderedQuorum();
    timesOut = quorum || (queue.ordered() && queue.classic() && !queue.version43());
    lowest = Math.max(LOWEST, PrefetchCalculator.prefetch(1, handlers));
    // A timeout costs a classic queue no message, so nothing waits for the first call there.
    forTimeout = quorum ? lowest : NONE;
  }

  /** Returns whether the ceiling has changed. {@code handlerTime} is zero while it is unknown. */
  public boolean update(Duration handlerTime, Duration consumerTimeout, boolean lowDeliveryLimit) {
    int before = value();
    forDeliveryLimit = quorum && lowDeliveryLimit ? Math.max(lowest, UNDER_DELIVERY_LIMIT) : NONE;
    if (timesOut && !handlerTime.isZero()) {
      double inTime =
          (double) consumerTimeout.toMillis() * 1e6 / 4 / (double) handlerTime.toNanos();
      int next = (int) Math.max(lowest, Math.min(NONE, inTime));
      if (Math.abs(next - forTimeout) > PrefetchDemand.RESIZE_BY * next) {
        forTimeout = next;
      }
    }
    return value() != before;
  }

  public int value() {
    return Math.min(forTimeout, forDeliveryLimit);
  }

  int forDeliveryLimit() {
    return forDeliveryLimit;
  }

  boolean hasLowDeliveryLimit() {
    return forDeliveryLimit != NONE;
  }

  /** Returns how to raise the ceiling, or null if the consumer holds far fewer messages. */
  public @Nullable String remedy(int held) {
    if (held < value() / 2) {
      return null;
    }
    return forDeliveryLimit < forTimeout
        ? "declare the queue withoutDeliveryLimit(), or raise its delivery limit by a policy and set"
            + " managementUri or a higher prefetch"
        : "raise the queue's consumer timeout and set a higher prefetch";
  }
}
