package io.floatvalve.benchmarks.outbox;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import java.util.UUID;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;

/** Uses Pulsar's client. */
final class PulsarBroker implements Broker {
  private final String url;
  private final PulsarClient client;

  PulsarBroker(String url) throws PulsarClientException {
    this.url = url;
    client = PulsarClient.builder().serviceUrl(url).build();
  }

  @Override
  public Messaging newMessaging() {
    return PulsarMessaging.create(url);
  }

  @Override
  public String newDestination() throws PulsarClientException {
    String topic = "outbox-" + UUID.randomUUID();
    consumer(topic).subscribe().close();
    return topic;
  }

  @Override
  public void consume(String topic, int prefetch, Consumer<byte[]> payloads)
      throws PulsarClientException {
    consumer(topic)
        .receiverQueueSize(prefetch)
        .messageListener(
            (consumer, message) -> {
              payloads.accept(message.getData());
              var unused = consumer.acknowledgeCumulativeAsync(message);
            })
        .subscribe();
  }

  private ConsumerBuilder<byte[]> consumer(String topic) {
    return client.newConsumer().topic(topic).subscriptionName(SUBSCRIPTION);
  }

  @Override
  public Sender sender(String topic) throws PulsarClientException {
    // A thread that waits for each confirm would also wait for each batch.
    Producer<byte[]> producer = client.newProducer().topic(topic).enableBatching(false).create();
    return (key, text) ->
        producer.newMessage().key(key).value(text.getBytes(UTF_8)).sendAsync().join();
  }
}
