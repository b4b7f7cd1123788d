package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.util.Map;

/**
 * Describes the queue that a channel consumes, and derives from it how a consumer may be replaced
 * or cancelled there. That depends on the type of the queue, on a single active or exclusive
 * consumer, and on the version of the broker. The wrong way would change the order of messages, or
 * delete an auto-delete queue.
 *
 * @param exclusive whether the consumer is exclusive
 * @param arguments the arguments of the consumers
 * @param majorVersion the major version of the broker
 * @param version42 whether the broker is RabbitMQ 4.2 or later
 * @param version43 whether it is 4.3 or later
 * @param oneConsumerPerChannel whether the broker has rejected a second consumer on a channel
 * @param feedsContainer whether the consumer is a switched listener of Spring
 */
public record ConsumedQueue(
    String name,
    boolean exclusive,
    Map<String, Object> arguments,
    QueueProperties properties,
    int majorVersion,
    boolean version42,
    boolean version43,
    boolean ordered,
    boolean oneConsumerPerChannel,
    boolean feedsContainer) {
  public static final String PRIORITY = "x-priority";

  public boolean classic() {
    return properties.type() == QueueType.CLASSIC;
  }

  public boolean isOrderedQuorum() {
    return ordered && properties.type() == QueueType.QUORUM;
  }

  public boolean isSingleActive() {
    return properties.singleActive() == Answer.YES;
  }

  boolean isSingleActiveQuorum() {
    return isSingleActive() && properties.type() == QueueType.QUORUM;
  }

  /** Returns whether the queue can stop if its consumer ends while a higher priority waits. */
  public boolean isStoppableByPriority() {
    return isSingleActiveQuorum() && version43;
  }

  /** Returns whether the consumer keeps the {@link ConstantPrefetch}, or the application's. */
  boolean hasConstantPrefetch() {
    return isOrderedQuorum()
        ? !changesInOrder()
        : isStoppableByPriority() || (feedsContainer && replacement() == ConsumerReplacement.NEVER);
  }

  /** Returns whether {@link OrderedPrefetch} has a safe way to change the prefetch here. */
  public boolean changesInOrder() {
    return version42 && (isShared() || (isSingleActive() && !version43 && !oneConsumerPerChannel));
  }

  /** Returns how often a quorum queue has taken the message back, for whatever reason. */
  long requeuesOf(ReceivedMessage message) {
    Object acquired = version43 ? message.header("x-acquired-count") : null;
    Object count = acquired != null ? acquired : message.header("x-delivery-count");
    return message.redelivered() && count instanceof Number number ? number.longValue() : 0;
  }

  /** On 4.3, a count that comes from an earlier queue is in both headers until a requeue. */
  boolean showsOwnRequeues(ReceivedMessage message) {
    return version43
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
  boolean outlivesItsConsumers() {
    return properties.autoDelete() == Answer.NO || properties.type() == QueueType.QUORUM;
  }

  /** If the broker did not say whether the queue has a single active consumer, assumes not. */
  public ConsumerReplacement replacement() {
    if (properties.type() == QueueType.UNKNOWN) {
      return ConsumerReplacement.NEVER; // a stream would send its messages to both consumers
    }
    if (stream() || exclusive) {
      return cancelFirstUnlessItDeletes();
    }
    if (oneConsumerPerChannel || isOrderedQuorum() || isStoppableByPriority()) {
      return ConsumerReplacement.NEVER;
    }
    return isSingleActive() ? replacementIfSingleActive() : ConsumerReplacement.SIDE_BY_SIDE;
  }

  ConsumerReplacement replacementIfSingleActive() {
    if (majorVersion < 4) {
      // A classic queue can crash if the next in line is on the same channel.
      return classic() ? cancelFirstUnlessItDeletes() : ConsumerReplacement.IN_LINE;
    }
    return classic() || version43 || arguments.containsKey(PRIORITY)
        ? ConsumerReplacement.IN_LINE
        : ConsumerReplacement.FIRST_IN_LINE;
  }

  private ConsumerReplacement cancelFirstUnlessItDeletes() {
    return stream() || properties.autoDelete() == Answer.NO
        ? ConsumerReplacement.CANCEL_FIRST
        : ConsumerReplacement.NEVER;
  }

  /** Returns whether the first prefetch may have to last. */
  boolean needsHighFirstPrefetch() {
    return replacement() != ConsumerReplacement.SIDE_BY_SIDE
        || (!isShared() && replacementIfSingleActive() == ConsumerReplacement.NEVER);
  }
}
