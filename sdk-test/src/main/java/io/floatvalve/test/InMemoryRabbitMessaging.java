package io.floatvalve.test;

import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.rabbitmq.RabbitMessaging;

/**
 * {@link RabbitMessaging} without a broker, for unit tests. Needs the module {@code
 * floatvalve-rabbitmq}.
 *
 * <p>Direct, fanout, topic and headers exchanges route as on RabbitMQ. Unlike in {@link
 * InMemoryMessaging#create()}, a queue exists only after it was declared: otherwise, a publish is
 * returned, and starting a consumer or calling {@link #messages} throws.
 *
 * <p>Streams, exchange types of plugins and {@link #withChannel} throw a {@link
 * io.floatvalve.MessagingException}. A single active consumer works, but other arguments of queues
 * have no effect: messages never expire, and a queue is never full. As on RabbitMQ 4.4, only quorum
 * queues support {@code deliverAfter}.
 */
public interface InMemoryRabbitMessaging extends InMemoryMessaging, RabbitMessaging {
  /**
   * Creates an instance without queues, and with the exchanges of a new broker, such as {@code
   * amq.topic}. Instances share nothing.
   *
   * <p>Some features of RabbitMQ are missing. A queue's TTL, expiry, length limit and priorities
   * have no effect, and declaring them logs a warning. A message's {@code expiration} has no effect
   * either, nor have a consumer's {@code consumerPriority} and {@code exclusive()}. There is no
   * retry queue, so {@code messages} shows waiting retries in the consumed queue, and a standby
   * handles none of them. {@code nonDurable()} and an exchange's {@code autoDelete()} are only
   * checked for conflicts with other declarations of the same name.
   */
  static InMemoryRabbitMessaging create() {
    return new MemoryRabbitMessaging(
        new MemoryRabbitBroker(),
        MessagingSettings.DEFAULTS.withCloseTimeout(MemoryMessaging.TIMEOUT));
  }
}
