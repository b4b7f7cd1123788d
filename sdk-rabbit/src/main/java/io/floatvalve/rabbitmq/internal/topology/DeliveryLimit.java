package io.floatvalve.rabbitmq.internal.topology;

import java.util.OptionalLong;

/**
 * How many times a message can be requeued before a quorum queue drops or dead-letters it. A
 * consumer uses this to stop requeuing in time.
 *
 * <p>The limit comes from the queue's argument, from its policy, or from RabbitMQ 4's default of
 * 20. A message is near the limit when its delivery count has reached 90 % of the limit, for
 * example 18 of 20.
 *
 * @param assumed whether the default of 20 is assumed, because no argument or policy is known. It
 *     is false for a queue that is known to have no limit
 */
public record DeliveryLimit(long requeues, boolean assumed) {
  private static final DeliveryLimit NONE = new DeliveryLimit(Long.MAX_VALUE, false);
  private static final DeliveryLimit DEFAULT = new DeliveryLimit(20, true);
  private static final long HARMLESS = 100_000;
  private static final String ARGUMENT = "x-delivery-limit";

  /** Returns the limit that follows from the type and the arguments of a queue. */
  public static DeliveryLimit of(QueueProperties queue, int majorVersion) {
    if (queue.type() != QueueType.QUORUM) {
      return queue.type() == QueueType.UNKNOWN ? DEFAULT : NONE;
    }
    if (queue.arguments().get(ARGUMENT) instanceof Number declared) {
      return of(declared.longValue(), majorVersion);
    }
    return majorVersion == 3 && queue.isComplete() ? NONE : DEFAULT;
  }

  private static DeliveryLimit of(long value, int majorVersion) {
    return value < 0 && majorVersion != 3 ? NONE : new DeliveryLimit(Math.max(0, value), false);
  }

  /** A policy replaces the default. Of a policy and an argument, the lower limit applies. */
  public DeliveryLimit withPolicy(OptionalLong policy, int majorVersion) {
    if (policy.isEmpty()) {
      return this;
    }
    DeliveryLimit other = of(policy.getAsLong(), majorVersion);
    return assumed || other.requeues < requeues ? other : this;
  }

  /** Returns whether the limit is so high that occasional requeues never reach it. */
  public boolean isHarmless() {
    return requeues >= HARMLESS;
  }

  /** A tenth of the limit is left for restarts and lost connections. */
  public boolean isNear(int deliveries) {
    return deliveries >= requeues - requeues / 10;
  }

  @Override
  public String toString() {
    return (assumed ? "an assumed limit of " : "a limit of ") + requeues;
  }
}
