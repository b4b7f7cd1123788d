package io.floatvalve.rabbitmq.internal.subscription;

import io.floatvalve.rabbitmq.internal.delivery.ConsumerKind;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a consumer that exist only for RabbitMQ.
 *
 * @param queue the declaration of the queue; null if this application has not declared it
 * @param priority consumers with a higher priority receive messages first
 * @param exclusive whether this must be the only consumer of the queue
 * @param assumesSingleConsumer whether the application itself keeps a second consumer away
 * @param hasDefaultConcurrency whether nobody has chosen how many calls run at once
 * @param streamOffset where to begin in a stream; null if it is not set
 * @param acknowledgementDelay how long an acknowledgement may wait to be sent together with others
 * @param retryQueues whether failed messages wait in a retry queue, instead of in memory
 * @param retryQueue the name of the retry queue; null for the default
 */
public record RabbitConsumerSettings(
    @Nullable QueueDeclaration queue,
    int priority,
    boolean exclusive,
    boolean assumesSingleConsumer,
    boolean hasDefaultConcurrency,
    @Nullable StreamOffset streamOffset,
    Duration acknowledgementDelay,
    boolean retryQueues,
    @Nullable String retryQueue,
    ConsumerKind kind) {
  public static final Duration ACKNOWLEDGEMENT_DELAY = Duration.ofMillis(20);

  public static RabbitConsumerSettings defaults() {
    return new RabbitConsumerSettings(
        null, 0, false, false, false, null, ACKNOWLEDGEMENT_DELAY, true, null, ConsumerKind.OWN);
  }

  public String retryQueueOf(String source) {
    return retryQueue != null ? retryQueue : source + ".retry";
  }
}
