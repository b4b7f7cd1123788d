package io.floatvalve.benchmarks.broker;

import java.util.Map;

/**
 * How the queue or topic of a run is created and filled.
 *
 * @param arguments those of the queue on RabbitMQ. If there are none, Floatvalve declares it.
 * @param partitions those of the topic on Pulsar
 * @param batching how the producer groups messages on Pulsar
 */
public record QueueSettings(Map<String, Object> arguments, int partitions, Batching batching) {
  /** A quorum queue without a delivery limit, or a topic without partitions and batches. */
  public static final QueueSettings DEFAULT = new QueueSettings(Map.of(), 1, Batching.NONE);

  public enum Batching {
    NONE,
    IN_ORDER,
    BY_KEY
  }
}
