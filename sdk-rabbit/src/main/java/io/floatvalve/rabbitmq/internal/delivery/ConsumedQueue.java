package io.floatvalve.rabbitmq.internal.delivery;

import io.floatvalve.rabbitmq.internal.connection.BrokerVersion;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.util.Map;

/**
 * Describes the queue that a channel consumes, with the facts about its consumer and its broker
 * from which {@code PrefetchPlan} is derived.
 *
 * @param exclusive whether the consumer is exclusive
 * @param arguments the arguments of the consumers
 * @param oneConsumerPerChannel whether the broker has rejected a second consumer on a channel
 */
public record ConsumedQueue(
    String name,
    boolean exclusive,
    Map<String, Object> arguments,
    QueueProperties properties,
    BrokerVersion version,
    boolean ordered,
    boolean oneConsumerPerChannel,
    ConsumerKind kind) {
  public static final String PRIORITY = "x-priority";

  public boolean classic() {
    return properties.type() == QueueType.CLASSIC;
  }

  public boolean mayBeQuorum() {
    return !classic() && !stream();
  }

  public boolean isOrderedQuorum() {
    return ordered && properties.type() == QueueType.QUORUM;
  }

  public boolean isSingleActive() {
    return properties.singleActive() == Answer.YES;
  }

  public boolean isSingleActiveQuorum() {
    return isSingleActive() && properties.type() == QueueType.QUORUM;
  }

  /** Returns whether the queue can stop if its consumer ends while a higher priority waits. */
  public boolean isStoppableByPriority() {
    return isSingleActiveQuorum() && version.isAtLeast(4, 3);
  }

  /** Returns how often a quorum queue has taken the message back, for whatever reason. */
  public long requeuesOf(ReceivedMessage message) {
    Object acquired = version.isAtLeast(4, 3) ? message.header("x-acquired-count") : null;
    Object count = acquired != null ? acquired : message.header("x-delivery-count");
    return message.redelivered() && count instanceof Number number ? number.longValue() : 0;
  }

  /** On 4.3, a count that comes from an earlier queue is in both headers until a requeue. */
  public boolean showsOwnRequeues(ReceivedMessage message) {
    return version.isAtLeast(4, 3)
        && message.header("x-acquired-count") instanceof Number acquired
        && message.header("x-delivery-count") instanceof Number failed
        && acquired.longValue() != failed.longValue();
  }

  public boolean stream() {
    return properties.type() == QueueType.STREAM;
  }

  /** Returns whether a second consumer is known to receive messages beside the first. */
  public boolean isShared() {
    return !exclusive && properties.singleActive() == Answer.NO;
  }

  /** False for a quorum queue, and if another consumer could take over while handlers run. */
  public boolean isCancellableAtAnyTime() {
    return (classic() && isShared()) || stream();
  }

  /** Returns whether the queue is known to stay when its last consumer leaves. */
  public boolean outlivesItsConsumers() {
    return properties.autoDelete() == Answer.NO || properties.type() == QueueType.QUORUM;
  }
}
