package io.floatvalve.benchmarks.threads;

import io.floatvalve.benchmarks.broker.Broker;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;

/** Pulsar's client with its defaults, except that a caller waits while the queue is full. */
final class PlainPulsarClient implements Client {
  private final PulsarClient client;
  private final Producer<byte[]> producer;

  PlainPulsarClient(String url, String topic) throws PulsarClientException {
    client = PulsarClient.builder().serviceUrl(url).build();
    producer = client.newProducer().topic(topic).blockIfQueueFull(true).create();
  }

  @Override
  public void publish(byte[] payload) throws PulsarClientException {
    producer.send(payload);
  }

  @Override
  public void publishAsync(byte[] payload, Runnable callback) {
    var unused = producer.sendAsync(payload).thenRun(callback);
  }

  @Override
  public void consume(Runnable handler) throws PulsarClientException {
    client
        .newConsumer()
        .topic(producer.getTopic())
        .subscriptionName(Broker.SUBSCRIPTION)
        .messageListener((consumer, message) -> handler.run())
        .subscribe();
  }

  @Override
  public void close() throws PulsarClientException {
    client.close();
  }
}
