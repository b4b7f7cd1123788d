package io.floatvalve.benchmarks.library;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;
import org.springframework.pulsar.core.CachingPulsarProducerFactory;
import org.springframework.pulsar.core.DefaultPulsarConsumerFactory;
import org.springframework.pulsar.core.DefaultTopicResolver;
import org.springframework.pulsar.core.ProducerBuilderCustomizer;
import org.springframework.pulsar.core.PulsarTemplate;
import org.springframework.pulsar.listener.ConcurrentPulsarMessageListenerContainer;
import org.springframework.pulsar.listener.DefaultPulsarMessageListenerContainer;
import org.springframework.pulsar.listener.PulsarContainerProperties;
import org.springframework.pulsar.listener.PulsarRecordMessageListener;

/**
 * spring-pulsar with cached producers, as in Spring Boot, and with a default or a tuned container.
 */
public final class SpringPulsar implements Library {
  private final PulsarClient client;
  private final boolean tuned;
  private Runnable stopRelay = () -> {};

  public SpringPulsar(Address address, boolean tuned) throws PulsarClientException {
    this.tuned = tuned;
    client = address.configure(PulsarClient.builder().serviceUrl(address.url())).build();
  }

  public static CachingPulsarProducerFactory<byte[]> producers(
      PulsarClient client, ProducerBuilderCustomizer<byte[]> settings) {
    var producers =
        new CachingPulsarProducerFactory<byte[]>(
            client,
            null,
            List.of(settings),
            new DefaultTopicResolver(),
            Duration.ofMinutes(1),
            1_000L,
            50);
    producers.start();
    return producers;
  }

  @Override
  public void publish(String topic, byte[] payload, Progress progress) throws Exception {
    var producers = producers(client, producer -> producer.blockIfQueueFull(true));
    try {
      PulsarTemplate<byte[]> template = new PulsarTemplate<>(producers);
      for (int i = 0; i < progress.total(); i++) {
        int message = i;
        progress.awaitPlannedTime(i);
        var unused =
            template
                .sendAsync(topic, payload, Schema.BYTES)
                .thenAccept(id -> progress.countMessage(message));
      }
      progress.awaitAllMessages();
    } finally {
      producers.destroy();
    }
  }

  @Override
  public void consume(String topic, Progress progress) throws Exception {
    PulsarContainerProperties settings =
        settings(topic, (consumer, message) -> progress.countMessage(0));
    var container =
        new DefaultPulsarMessageListenerContainer<byte[]>(
            new DefaultPulsarConsumerFactory<byte[]>(client, List.of()), settings);
    container.start();
    progress.awaitAllMessages();
    container.stop();
  }

  @Override
  public void relay(String from, String to, AtomicInteger confirmed) {
    var producers = producers(client, producer -> {});
    PulsarTemplate<byte[]> template = new PulsarTemplate<>(producers);
    PulsarRecordMessageListener<byte[]> listener =
        (consumer, message) -> {
          template.send(to, message.getValue(), Schema.BYTES);
          confirmed.incrementAndGet();
        };
    var container =
        new ConcurrentPulsarMessageListenerContainer<byte[]>(
            new DefaultPulsarConsumerFactory<byte[]>(client, List.of()), settings(from, listener));
    container.setConcurrency(RELAY_CONSUMERS);
    container.start();
    stopRelay =
        () -> {
          container.stop();
          producers.destroy();
        };
  }

  private PulsarContainerProperties settings(
      String topic, PulsarRecordMessageListener<byte[]> listener) {
    PulsarContainerProperties settings = new PulsarContainerProperties();
    settings.setTopics(Set.of(topic));
    settings.setSubscriptionName(Broker.SUBSCRIPTION);
    settings.setSubscriptionType(SubscriptionType.Shared);
    settings.setSchema(Schema.BYTES);
    if (tuned) {
      settings.setMaxNumMessages(WINDOW / 4);
    }
    settings.setMessageListener(listener);
    return settings;
  }

  /** By default, the container waits 100 ms for more messages than its receive queue holds. */
  @Override
  public int messagesToConsume(int usual) {
    return tuned ? usual : usual / 30;
  }

  @Override
  public void close() {
    stopRelay.run();
    client.closeAsync().join();
  }
}
