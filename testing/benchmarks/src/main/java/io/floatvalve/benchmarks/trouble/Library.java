package io.floatvalve.benchmarks.trouble;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.SpringPulsar;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.ConfirmingChannel;
import java.net.URI;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.pulsar.core.CachingPulsarProducerFactory;
import org.springframework.pulsar.core.PulsarTemplate;

/**
 * The libraries that are compared. Each publishes asynchronously, with confirms and its defaults.
 */
enum Library {
  PLAIN,
  SPRING,
  FLOATVALVE;

  private static final int PAYLOAD_BYTES = 100;

  void publish(Address address, String queue, Traffic traffic) throws Exception {
    if (this == FLOATVALVE) {
      floatvalve(address, queue, traffic);
    } else if (address.isPulsar()) {
      try (PulsarClient client =
          address.configure(PulsarClient.builder().serviceUrl(address.url())).build()) {
        traffic.run(this == PLAIN ? plainPulsar(client, queue) : springPulsar(client, queue));
      }
    } else if (this == PLAIN) {
      plainRabbit(address, queue, traffic);
    } else {
      springRabbit(address, queue, traffic);
    }
  }

  private static void floatvalve(Address address, String queue, Traffic traffic) throws Exception {
    try (Messaging messaging = address.connect()) {
      Publisher<byte[]> publisher = messaging.publisher(queue).open();
      traffic.run(
          () ->
              publisher
                  .publishAsync(new byte[PAYLOAD_BYTES])
                  .thenApply(PublishOutcome.Confirmed.class::isInstance));
    }
  }

  private static Traffic.Send plainPulsar(PulsarClient client, String topic) throws Exception {
    Producer<byte[]> producer = client.newProducer().topic(topic).create();
    return () -> producer.sendAsync(new byte[PAYLOAD_BYTES]).handle((id, e) -> e == null);
  }

  private static Traffic.Send springPulsar(PulsarClient client, String topic) {
    CachingPulsarProducerFactory<byte[]> producers = SpringPulsar.producers(client, each -> {});
    PulsarTemplate<byte[]> template = new PulsarTemplate<>(producers);
    return () ->
        template
            .sendAsync(topic, new byte[PAYLOAD_BYTES], Schema.BYTES)
            .handle((id, e) -> e == null);
  }

  private static void plainRabbit(Address address, String queue, Traffic traffic) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(address.url());
    try (Connection connection = factory.newConnection()) {
      ConfirmingChannel channel = new ConfirmingChannel(connection, queue);
      traffic.run(() -> channel.publish(null, new byte[PAYLOAD_BYTES]));
    }
  }

  private static void springRabbit(Address address, String queue, Traffic traffic) {
    var connections = new CachingConnectionFactory(URI.create(address.url()));
    connections.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
    RabbitTemplate template = new RabbitTemplate(connections);
    Traffic.Send send =
        () -> {
          CorrelationData sent = new CorrelationData();
          template.convertAndSend("", queue, new byte[PAYLOAD_BYTES], sent);
          return sent.getFuture().thenApply(CorrelationData.Confirm::ack);
        };
    // Outside invoke, each unconfirmed message occupies a channel of its own.
    template.invoke(
        operations -> {
          try {
            traffic.run(send);
            return traffic;
          } catch (Exception e) {
            throw new IllegalStateException("spring-rabbit could not publish to " + queue, e);
          }
        });
    connections.destroy();
  }
}
