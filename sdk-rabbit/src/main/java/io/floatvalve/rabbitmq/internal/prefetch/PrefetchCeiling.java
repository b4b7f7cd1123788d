package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.prefetch.RequeuedMessages.Collected;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The most messages that the adaptive prefetch of an ordered or single active consumer may hold.
 *
 * <p>Each restart brings them all nearer to the delivery limit, so a low limit allows only 250.
 * Those of an ordered consumer could all have one key, so one handler must also finish them in a
 * quarter of the consumer timeout. For example, 30 minutes and calls of 100 ms allow 4,500. The
 * ceiling is never below 64, or too low to fill the handlers.
 *
 * <p>Guarded by the lock of the subscription.
 */
public final class PrefetchCeiling {
  /** What is known about the queue's delivery limit. All but {@code HIGH} count as low. */
  public enum Limit {
    HIGH,
    LOW,
    /** Low according to the management API, which an earlier consumer may not have reached. */
    READ_AS_LOW,
    /** The queue's policy is being read. */
    AWAITED,
    /** The management API does not respond, and a policy may replace the default. */
    UNREADABLE
  }

  private static final int NONE = PrefetchCalculator.MAX_PREFETCH;

  private final PrefetchPlan.Ceilings planned;
  private int forTimeout;
  private Limit deliveryLimit = Limit.HIGH;

  public PrefetchCeiling(PrefetchPlan plan) {
    planned = plan.ceilings();
    forTimeout = planned.beforeFirstCall();
  }

  /** Returns whether the ceiling has changed. {@code handlerTime} is zero while it is unknown. */
  public boolean update(Duration handlerTime, Duration consumerTimeout, Limit limit) {
    int before = value();
    Limit limitBefore = deliveryLimit;
    deliveryLimit = planned.byDeliveryLimit() ? limit : Limit.HIGH;
    if (planned.byTimeout() && !handlerTime.isZero()) {
      double inTime =
          (double) consumerTimeout.toMillis() * 1e6 / 4 / (double) handlerTime.toNanos();
      int next = (int) Math.max(planned.lowest(), Math.min(NONE, inTime));
      if (Math.abs(next - forTimeout) > PrefetchDemand.RESIZE_BY * next) {
        forTimeout = next;
      }
    }
    return value() != before || deliveryLimit != limitBefore;
  }

  public int value() {
    return Math.min(forTimeout, forDeliveryLimit());
  }

  int forDeliveryLimit() {
    return hasLowDeliveryLimit() ? planned.underLowDeliveryLimit() : NONE;
  }

  /**
   * Returns how many requeued messages a consumer may collect. If the policy is unreadable, an
   * earlier consumer may have seen a high limit there, and left far more than the ceiling. Looking
   * for those can itself leave a few more, which a later consumer then receives out of order.
   */
  int forCollecting(Collected collected) {
    boolean mayBeMore =
        switch (deliveryLimit) {
          case UNREADABLE -> collected != Collected.POSSIBLY_NEW;
          case READ_AS_LOW -> collected == Collected.OUT_OF_ORDER;
          case HIGH, LOW, AWAITED -> false;
        };
    return mayBeMore ? NONE : forDeliveryLimit();
  }

  boolean hasLowDeliveryLimit() {
    return deliveryLimit != Limit.HIGH;
  }

  boolean awaitsPolicy() {
    return deliveryLimit == Limit.AWAITED;
  }

  /** Returns how to raise the ceiling, or null if the consumer holds far fewer messages. */
  public @Nullable String remedy(int held) {
    if (held < value() / 2) {
      return null;
    }
    return forDeliveryLimit() < forTimeout
        ? "declare the queue withoutDeliveryLimit(), or raise its delivery limit by a policy and set"
            + " managementUri or a higher prefetch"
        : "raise the queue's consumer timeout and set a higher prefetch";
  }
}
