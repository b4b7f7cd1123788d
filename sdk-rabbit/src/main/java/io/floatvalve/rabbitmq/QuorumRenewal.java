package io.floatvalve.rabbitmq;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import java.io.IOException;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Renews a quorum queue, which counts only consumers and {@code basic.get} as a use. Both cost its
 * first message a delivery. So this happens only if a policy is known to let the queue expire, and
 * the delivery limit is out of reach.
 */
final class QuorumRenewal implements QueueLease.Renewal {
  private static final long MIN_DELIVERY_LIMIT = 100_000;

  private final AmqpConnection connection;
  private final String queue;
  private final HarmfulPolicies policies;
  private volatile long nextNanos = System.nanoTime();
  private volatile @Nullable DeliveryLimit withoutPolicy;
  private volatile int deliveries;

  QuorumRenewal(AmqpConnection connection, String queue, HarmfulPolicies policies) {
    this.connection = connection;
    this.queue = queue;
    this.policies = policies;
    var unused = expiresMillis(); // starts to read the policy
  }

  private OptionalLong expiresMillis() {
    return policies.value(queue, "expires");
  }

  @Override
  public boolean isDue() {
    return expiresMillis().isPresent() && System.nanoTime() - nextNanos >= 0;
  }

  @Override
  public void run(Channel channel) throws IOException {
    DeliveryLimit limit = limit();
    if (limit.requeues() >= MIN_DELIVERY_LIMIT && !limit.isNear(deliveries)) {
      requeueFirst(channel);
    }
    nextNanos = System.nanoTime() + expiresMillis().orElse(0) / 4 * 1_000_000;
  }

  private void requeueFirst(Channel channel) throws IOException {
    GetResponse first = channel.basicGet(queue, false);
    if (first != null) {
      channel.basicNack(first.getEnvelope().getDeliveryTag(), false, true);
      Map<String, Object> headers = first.getProps().getHeaders();
      if (headers != null && headers.get(ReceivedMessage.DELIVERY_COUNT) instanceof Number count) {
        deliveries = count.intValue();
      }
    }
  }

  private DeliveryLimit limit() throws IOException {
    DeliveryLimit known = withoutPolicy;
    if (known == null) {
      known = DeliveryLimit.ask(connection, queue, QueueProperties.ask(connection, queue));
      withoutPolicy = known;
    }
    return known.withPolicy(policies.value(queue, "delivery-limit"), connection.majorVersion());
  }
}
