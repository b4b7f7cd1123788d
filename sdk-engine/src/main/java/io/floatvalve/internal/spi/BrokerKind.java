package io.floatvalve.internal.spi;

/** Tells brokers apart, for code that must also run without the module of an adapter. */
public enum BrokerKind {
  RABBITMQ,
  PULSAR,

  /** Queues and exchanges in memory, with the builders of RabbitMQ. */
  RABBITMQ_IN_MEMORY,

  /** Queues in memory, without exchanges. */
  QUEUES_IN_MEMORY,

  OTHER
}
