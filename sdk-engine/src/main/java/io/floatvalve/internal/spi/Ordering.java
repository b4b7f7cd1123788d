package io.floatvalve.internal.spi;

/**
 * The order in which a consumer handles messages. On Pulsar, it determines the subscription type.
 */
public enum Ordering {
  /** Messages are handled concurrently, in any order. Pulsar: a Shared subscription. */
  NONE,
  /**
   * Messages with the same key are handled one after the other. Pulsar: a Key_Shared subscription.
   */
  BY_KEY,
  /**
   * All messages are handled one after the other. Pulsar: a Failover or Exclusive subscription.
   * RabbitMQ: a single active consumer.
   */
  TOTAL
}
