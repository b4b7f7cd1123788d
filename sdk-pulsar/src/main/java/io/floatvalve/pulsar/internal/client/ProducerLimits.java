package io.floatvalve.pulsar.internal.client;

import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.ProducerBuilder;

/**
 * Switches off the limits of a Pulsar producer, because Floatvalve limits the unconfirmed messages
 * itself, and has its own timeouts.
 *
 * <p>A client without a memory limit would allow 1,000 unconfirmed messages for each partition, and
 * divide 50,000 among the partitions of a topic. It rejects what exceeds either.
 *
 * <p>The client's send timeout fails all unconfirmed messages at once, even while a throttling
 * broker confirms one after another. But it is also the only thing that stops the client from
 * resending a message that breaks each connection. So whoever uses such a producer must close it in
 * that case.
 */
public final class ProducerLimits {
  private ProducerLimits() {}

  @SuppressWarnings("deprecation") // the client still sets the limit across partitions by itself
  public static ProducerBuilder<byte[]> removeFrom(ProducerBuilder<byte[]> builder) {
    return builder
        .blockIfQueueFull(false) // blocking can deadlock the client's I/O thread
        .maxPendingMessages(0) // first, because the next value must not be lower
        .maxPendingMessagesAcrossPartitions(0)
        .sendTimeout(0, TimeUnit.MILLISECONDS);
  }
}
