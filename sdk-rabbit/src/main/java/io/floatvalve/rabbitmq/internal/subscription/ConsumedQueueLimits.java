package io.floatvalve.rabbitmq.internal.subscription;

import io.floatvalve.rabbitmq.internal.management.QueuePolicies;
import io.floatvalve.rabbitmq.internal.prefetch.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.topology.DeliveryLimit;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows the limits by which the broker drops messages of the consumed queue: a TTL, a length limit,
 * a delivery limit, or the expiry of the queue. A consumer must not requeue messages or unsubscribe
 * if that would let the broker drop them. This class also warns after a consumer timeout if it
 * cannot see the policy of a quorum queue.
 *
 * <p>The limits come from the arguments of the queue and, if {@code managementUri} is set, from its
 * policy. No method waits.
 */
public final class ConsumedQueueLimits {
  private static final Logger LOG = LoggerFactory.getLogger(ConsumedQueueLimits.class);
  private static final long REFRESH_NANOS = 30_000_000_000L;

  private final ConsumedQueue queue;
  private final DeliveryLimit withoutPolicy;
  private final @Nullable QueuePolicies policies;
  private volatile long refreshedNanos = System.nanoTime() - REFRESH_NANOS;

  public ConsumedQueueLimits(
      ConsumedQueue queue, DeliveryLimit withoutPolicy, @Nullable QueuePolicies policies) {
    this.queue = queue;
    this.withoutPolicy = withoutPolicy;
    this.policies = policies;
  }

  /** Must be called regularly, so that the policy is known when a channel is lost. */
  public void refresh() {
    long now = System.nanoTime();
    if (now - refreshedNanos >= REFRESH_NANOS && isPolicyKnown()) {
      refreshedNanos = now;
    }
  }

  /** Also asks the broker again, in the background. */
  private boolean isPolicyKnown() {
    return policies != null && policies.isKnown(queue.name());
  }

  /** Must be called after a consumer timeout, which can count as a delivery. */
  public void warnIfDeliveryLimitIsUnknown() {
    if (queue.properties().type() == QueueType.QUORUM && !isPolicyKnown()) {
      LOG.warn(
          "Queue '{}': the consumer timeout may have counted a delivery for unacknowledged messages."
              + " Floatvalve cannot see the queue's policy. If it sets a low delivery-limit,"
              + " further timeouts drop messages. Set managementUri, so that the consumer pauses"
              + " in time",
          queue.name());
    }
  }

  public DeliveryLimit deliveryLimit() {
    return queue.classic() || queue.stream()
        ? withoutPolicy
        : withoutPolicy.withPolicy(policy("delivery-limit"), queue.majorVersion());
  }

  /**
   * Returns whether the queue should have a consumer even in a pause, so that it does not expire.
   * For a classic queue that costs no delivery, so it needs no known reason.
   */
  public boolean needsConsumer() {
    return queue.classic() || has("expires");
  }

  /** Returns whether a known rule can drop a message after its first requeue. */
  public boolean mayDropRequeued() {
    return deliveryLimit().isNear(1)
        || has("message-ttl")
        || has("max-length")
        || has("max-length-bytes");
  }

  private boolean has(String rule) {
    return queue.properties().arguments().containsKey("x-" + rule) || policy(rule).isPresent();
  }

  private OptionalLong policy(String key) {
    return policies == null ? OptionalLong.empty() : policies.value(queue.name(), key);
  }
}
