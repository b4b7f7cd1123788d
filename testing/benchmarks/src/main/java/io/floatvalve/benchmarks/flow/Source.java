package io.floatvalve.benchmarks.flow;

/** The kinds of queues and topics. */
enum Source {
  CLASSIC(0),
  QUORUM(0),
  SINGLE_ACTIVE(0),
  STREAM(0),
  PULSAR_1(1),
  PULSAR_1_BATCHED(1),
  PULSAR_4(4),
  PULSAR_4_BATCHED(4);

  /** The number of partitions on Pulsar, or 0 on RabbitMQ. */
  final int partitions;

  Source(int partitions) {
    this.partitions = partitions;
  }

  boolean isPulsar() {
    return partitions > 0;
  }

  boolean isBatched() {
    return this == PULSAR_1_BATCHED || this == PULSAR_4_BATCHED;
  }
}
