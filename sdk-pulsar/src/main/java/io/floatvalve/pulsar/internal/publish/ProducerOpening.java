package io.floatvalve.pulsar.internal.publish;

import io.floatvalve.pulsar.internal.publish.ProducerSettings.ConfiguredBuilder;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

/** A producer that Pulsar's client has been asked to open. That request cannot be cancelled. */
public record ProducerOpening(
    PulsarClient client,
    ConfiguredBuilder configured,
    CompletableFuture<Producer<byte[]>> producer) {

  /** Closes the producer if Pulsar's client still opens it. */
  void discard() {
    configured.partitions().close();
    var unused = producer.thenCompose(Producer::closeAsync);
  }
}
