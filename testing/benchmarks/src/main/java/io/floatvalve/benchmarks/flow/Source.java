package io.floatvalve.benchmarks.flow;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.broker.QueueSettings.Batching;
import java.util.Map;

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

  Broker.Kind broker() {
    return partitions > 0 ? Broker.Kind.PULSAR : Broker.Kind.RABBIT;
  }

  QueueSettings settings(Handler handler) {
    Batching batches = handler.isKeyed() ? Batching.BY_KEY : Batching.IN_ORDER;
    return switch (this) {
      case CLASSIC -> queue(Map.of("x-queue-type", "classic"));
      case QUORUM -> queue(Map.of("x-queue-type", "quorum"));
      case SINGLE_ACTIVE ->
          queue(Map.of("x-queue-type", "quorum", "x-single-active-consumer", true));
      case STREAM -> queue(Map.of("x-queue-type", "stream"));
      case PULSAR_1, PULSAR_4 -> new QueueSettings(Map.of(), partitions, Batching.NONE);
      case PULSAR_1_BATCHED, PULSAR_4_BATCHED -> new QueueSettings(Map.of(), partitions, batches);
    };
  }

  private static QueueSettings queue(Map<String, Object> arguments) {
    return new QueueSettings(arguments, 1, Batching.NONE);
  }
}
