package io.floatvalve.rabbitmq.internal.consume;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.management.QueuePolicies;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.message.RepublishProperties;
import io.floatvalve.rabbitmq.internal.publish.Republisher;
import io.floatvalve.rabbitmq.internal.topology.DeliveryLimit;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import java.io.IOException;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a dead-letter queue of the quorum type from expiring. Such a queue counts only a consumer
 * or {@code basic.get} as a use, and both raise the delivery count of its first message. So this
 * class acts only if {@code managementUri} shows a policy that lets the queue expire. It needs the
 * permission to read the queue.
 *
 * <p>Four times in each period of {@code expires}, it gets the first message and requeues it. For
 * example, with an expiry of one hour, it does so every 15 minutes. If the delivery limit is below
 * 100,000 or nearly reached, it republishes the message to the end of the queue instead, which
 * restarts its TTL. It skips that if the queue has a consumer, or if the limit is 0.
 *
 * <p>If republishing fails, the first dead letter can be lost at its delivery limit. Such renewals
 * then stop until the next reconnect, so the whole queue can expire.
 */
final class QuorumRenewal implements QueueLease.Renewal {
  // Short, because opening a new channel does not renew a quorum queue.
  private static final long INTERVAL_NANOS = 500_000_000L;

  private final AmqpConnection connection;
  private final String queue;
  private final QueuePolicies policies;
  private final Republisher republisher;
  private volatile boolean copyFailed; // further attempts would use up the limit
  private volatile long nextNanos = System.nanoTime();
  private volatile @Nullable DeliveryLimit withoutPolicy;
  private volatile int deliveries;

  QuorumRenewal(
      AmqpConnection connection, String queue, QueuePolicies policies, Republisher republisher) {
    this.republisher = republisher;
    this.connection = connection;
    this.queue = queue;
    this.policies = policies;
    var unused = expiresMillis(); // starts to read the policy
  }

  private OptionalLong expiresMillis() {
    return policies.value(queue, "expires");
  }

  @Override
  public long intervalNanos() {
    return INTERVAL_NANOS;
  }

  @Override
  public boolean isDue() {
    return expiresMillis().isPresent() && System.nanoTime() - nextNanos >= 0;
  }

  @Override
  public boolean waits() {
    return true;
  }

  @Override
  public CompletableFuture<?> start(Channel channel) throws IOException {
    DeliveryLimit limit = limit();
    if (limit.isHarmless() && !limit.isNear(deliveries)) {
      requeueFirst(channel);
    } else if (!copyFailed && limit.requeues() > 0 && channel.consumerCount(queue) == 0) {
      moveFirstToEnd(channel);
    }
    nextNanos = System.nanoTime() + expiresMillis().orElse(0) / 4 * 1_000_000;
    return CompletableFuture.completedFuture(true);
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

  private void moveFirstToEnd(Channel channel) throws IOException {
    GetResponse first = channel.basicGet(queue, false);
    if (first == null) {
      return;
    }
    long tag = first.getEnvelope().getDeliveryTag();
    if (storeCopy(first)) {
      channel.basicAck(tag, false);
    } else {
      copyFailed = true;
      channel.basicNack(tag, false, true);
    }
  }

  private boolean storeCopy(GetResponse message) {
    CompletableFuture<Boolean> stored = new CompletableFuture<>();
    republisher.send(
        "",
        queue,
        RepublishProperties.forRenewal(message),
        message.getBody(),
        failure -> stored.complete(failure == null));
    return stored.join();
  }

  private DeliveryLimit limit() throws IOException {
    DeliveryLimit known = withoutPolicy;
    if (known == null) {
      known =
          DeliveryLimit.of(QueueProperties.ask(connection, queue), connection.version().major());
      withoutPolicy = known;
    }
    return known.withPolicy(policies.value(queue, "delivery-limit"), connection.version().major());
  }
}
