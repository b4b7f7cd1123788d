package io.floatvalve.benchmarks.outbox;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.IOException;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/** Uses amqp-client, with one connection for consuming and one for publishing. */
final class RabbitBroker implements Broker {
  private final String uri;
  private final String queueType;
  private final ConnectionFactory factory = new ConnectionFactory();
  private final Connection consuming;

  RabbitBroker(String uri, String queueType) throws Exception {
    this.uri = uri;
    this.queueType = queueType;
    factory.setUri(uri);
    consuming = factory.newConnection();
  }

  @Override
  public Messaging newMessaging() {
    return RabbitMessaging.create(uri);
  }

  @Override
  public String newDestination() throws Exception {
    String queue = "outbox-" + UUID.randomUUID();
    try (Channel channel = consuming.createChannel()) {
      channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", queueType));
    }
    return queue;
  }

  @Override
  public void consume(String queue, int prefetch, Consumer<byte[]> payloads) throws IOException {
    Channel channel = consuming.createChannel();
    channel.basicQos(prefetch);
    channel.basicConsume(
        queue,
        (consumer, delivery) -> {
          payloads.accept(delivery.getBody());
          long tag = delivery.getEnvelope().getDeliveryTag();
          if (tag % (prefetch / 4) == 0) {
            channel.basicAck(tag, true);
          }
        },
        consumer -> {});
  }

  @Override
  public Sender sender(String queue) throws Exception {
    Connection connection = factory.newConnection();
    Queue<Channel> idle = new ConcurrentLinkedQueue<>();
    return (key, text) -> {
      try {
        Channel channel = idle.poll();
        if (channel == null) {
          channel = connection.createChannel();
          channel.confirmSelect();
        }
        channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC, text.getBytes(UTF_8));
        channel.waitForConfirmsOrDie(30_000);
        idle.add(channel);
      } catch (IOException | InterruptedException | TimeoutException e) {
        throw new IllegalStateException("RabbitMQ has not confirmed a message", e);
      }
    };
  }
}
