package io.floatvalve.benchmarks.distance;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import java.util.Locale;
import java.util.Map;

/** The kind of queue or topic. Each is a column of the table. */
enum Source {
  CLASSIC("RabbitMQ, classic queue", Broker.Kind.RABBIT),
  QUORUM("RabbitMQ, quorum queue", Broker.Kind.RABBIT),
  PULSAR("Pulsar", Broker.Kind.PULSAR);

  final String title;
  final Broker.Kind broker;

  Source(String title, Broker.Kind broker) {
    this.title = title;
    this.broker = broker;
  }

  QueueSettings settings() {
    return this == CLASSIC
        ? new QueueSettings(Map.of("x-queue-type", "classic"), 1, QueueSettings.Batching.NONE)
        : QueueSettings.DEFAULT;
  }

  /** Returns the name on the command line. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
