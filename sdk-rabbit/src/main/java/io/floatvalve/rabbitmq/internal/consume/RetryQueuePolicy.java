package io.floatvalve.rabbitmq.internal.consume;

import io.floatvalve.rabbitmq.internal.management.QueuePolicies;
import java.util.concurrent.TimeUnit;

/**
 * Knows whether a policy can delete the messages of a retry queue. A delivery limit, a TTL or
 * {@code drop-head} deletes the retries that no consumer holds, and {@code expires} the whole
 * queue.
 *
 * <p>Under such a policy, messages with an outage failure wait in memory instead, which can slow
 * the consumer to a few messages a second. They also do so for the first 10 seconds of a channel,
 * unless the policy has been read by then. No method waits.
 */
final class RetryQueuePolicy {
  private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(30);
  private static final long FIRST_RESPONSE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final QueuePolicies policies;
  private final String queue;
  private final long openedNanos = System.nanoTime();
  private volatile long refreshedNanos = openedNanos - REFRESH_NANOS;

  RetryQueuePolicy(QueuePolicies policies, String queue) {
    this.policies = policies;
    this.queue = queue;
  }

  /** Must be called regularly, so that the policy is known when an outage begins. */
  void refresh() {
    long now = System.nanoTime();
    if (now - refreshedNanos >= REFRESH_NANOS && policies.isKnown(queue)) {
      refreshedNanos = now;
    }
  }

  /**
   * An instance can start in an outage. So for its first 10 seconds, a policy that has not been
   * read counts as one that deletes.
   */
  boolean mayDelete() {
    return policies.isKnown(queue)
        ? !policies.findings(queue).isEmpty()
        : System.nanoTime() - openedNanos < FIRST_RESPONSE_NANOS;
  }
}
