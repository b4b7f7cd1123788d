package io.floatvalve.benchmarks;

import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;

/** Pulsar's client, with a fixed limit on pending and prefetched messages. */
final class PlainPulsar implements Client {
  private final PulsarClient client;

  PlainPulsar(String serviceUrl) throws PulsarClientException {
    client = PulsarClient.builder().serviceUrl(serviceUrl).build();
  }

  @Override
  public void publish(String topic, byte[] payload, Progress progress) throws Exception {
    try (Producer<byte[]> producer =
        client
            .newProducer()
            .topic(topic)
            .maxPendingMessages(WINDOW)
            .blockIfQueueFull(true)
            .sendTimeout(0, TimeUnit.SECONDS)
            .create()) {
      for (int i = 0; i < progress.total(); i++) {
        int message = i;
        progress.awaitPlannedTime(i);
        var unused = producer.sendAsync(payload).thenAccept(id -> progress.countMessage(message));
      }
      progress.awaitAllMessages();
    }
  }

  @Override
  public void consume(String topic, Progress progress) throws Exception {
    try (Consumer<byte[]> consumer =
        client
            .newConsumer()
            .topic(topic)
            .subscriptionName(SUBSCRIPTION)
            .subscriptionType(SubscriptionType.Shared)
            .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
            .receiverQueueSize(WINDOW)
            .subscribe()) {
      for (int i = 0; i < progress.total(); i++) {
        Message<byte[]> message = consumer.receive();
        progress.countMessage(i);
        var unused = consumer.acknowledgeAsync(message);
      }
    }
  }

  @Override
  public void close() {
    client.closeAsync().join();
  }
}
