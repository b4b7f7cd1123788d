package io.floatvalve.benchmarks.start;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;

/** The calls with which an application starts, including its declarations. */
interface Service extends AutoCloseable {
  /** Publishes without waiting for the confirm. */
  interface Sender {
    void send(byte[] payload) throws IOException;
  }

  /** On RabbitMQ, it first declares an exchange, a quorum queue and a binding. */
  void consume(String name, Consumer<byte[]> handler) throws IOException;

  Sender publisher(String name) throws IOException;

  @Override
  void close() throws IOException;

  static Service withPlainClient(Address address) throws Exception {
    if (address.isPulsar()) {
      return new OfPulsarClient(
          address.configure(PulsarClient.builder().serviceUrl(address.url())).build(),
          new ArrayList<>());
    }
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(address.url());
    factory.setNetworkRecoveryInterval(100);
    return new OfAmqpClient(factory.newConnection(), factory.newConnection());
  }

  record OfFloatvalve(Messaging messaging) implements Service {
    @Override
    public void consume(String name, Consumer<byte[]> handler) {
      if (messaging instanceof RabbitMessaging rabbit) {
        rabbit.declareExchange(name, "direct");
        rabbit.declare(name);
        rabbit.bind(name, name, name);
      }
      messaging
          .consumer(name)
          .subscription(Broker.SUBSCRIPTION)
          .deadLetter(name + "-DLQ")
          .start(each -> handler.accept(each.value()));
    }

    @Override
    public Sender publisher(String name) {
      Publisher<byte[]> publisher =
          messaging instanceof RabbitMessaging rabbit
              ? rabbit.exchangePublisher(name, name, Codec.bytes()).open()
              : messaging.publisher(name).open();
      return payload -> {
        var unused = publisher.publishAsync(payload);
      };
    }

    @Override
    public void close() {
      messaging.close();
    }
  }

  record OfAmqpClient(Connection consuming, Connection publishing) implements Service {
    @Override
    public void consume(String name, Consumer<byte[]> handler) throws IOException {
      Channel channel = consuming.createChannel();
      channel.exchangeDeclare(name, "direct", true);
      channel.queueDeclare(name, true, false, false, Map.of("x-queue-type", "quorum"));
      channel.queueBind(name, name, name);
      channel.basicQos(250);
      channel.basicConsume(
          name,
          false,
          (tag, delivery) -> {
            handler.accept(delivery.getBody());
            channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
          },
          tag -> {});
    }

    @Override
    public Sender publisher(String name) throws IOException {
      Channel channel = publishing.createChannel();
      channel.confirmSelect();
      return payload ->
          channel.basicPublish(
              name, name, true, MessageProperties.MINIMAL_PERSISTENT_BASIC, payload);
    }

    @Override
    public void close() throws IOException {
      publishing.close();
      consuming.close();
    }
  }

  record OfPulsarClient(PulsarClient client, List<Producer<byte[]>> producers) implements Service {
    @Override
    public void consume(String name, Consumer<byte[]> handler) throws IOException {
      client
          .newConsumer()
          .topic(name)
          .subscriptionName(Broker.SUBSCRIPTION)
          .subscriptionType(SubscriptionType.Shared)
          .messageListener(
              (consumer, message) -> {
                handler.accept(message.getData());
                var unused = consumer.acknowledgeAsync(message);
              })
          .subscribe();
    }

    @Override
    public Sender publisher(String name) throws IOException {
      Producer<byte[]> producer = client.newProducer().topic(name).create();
      producers.add(producer);
      return payload -> {
        var unused = producer.sendAsync(payload);
      };
    }

    @Override
    public void close() throws IOException {
      for (Producer<byte[]> each : producers) {
        each.flush();
      }
      client.close();
    }
  }
}
