package io.floatvalve.benchmarks.broker;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Messaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** RabbitMQ, whose queues amqp-client fills. */
final class RabbitBroker implements Broker {
  private static final int CONFIRM_MILLIS = 60_000;

  private final RabbitNode node = RabbitNode.start();

  @Override
  public Kind kind() {
    return Kind.RABBIT;
  }

  @Override
  public Address address() {
    return new Address(node.uri(), null);
  }

  @Override
  public Detour openDetour() throws IOException {
    FaultProxy proxy = FaultProxy.to(node.host(), node.port());
    String uri = node.uri().replace(":" + node.port(), ":" + proxy.port());
    return new Detour(proxy, new Address(uri, null), proxy::close);
  }

  @Override
  public Queue createQueue(String name, QueueSettings settings) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    Channel channel = factory.newConnection().createChannel();
    channel.confirmSelect();
    if (settings.arguments().isEmpty()) {
      try (Messaging messaging = address().connect()) {
        messaging.declare(name);
      }
    } else {
      channel.queueDeclare(name, true, false, false, settings.arguments());
    }
    return new AmqpQueue(name, channel);
  }

  @Override
  public void close() {
    node.close();
  }

  private record AmqpQueue(String name, Channel channel) implements Queue {
    @Override
    public void publish(@Nullable String key, byte[] payload) throws IOException {
      var properties = new AMQP.BasicProperties.Builder().deliveryMode(2);
      if (key != null) {
        properties.headers(Map.of("x-floatvalve-key", key));
      }
      channel.basicPublish("", name, properties.build(), payload);
    }

    @Override
    public void awaitConfirms() throws Exception {
      channel.waitForConfirmsOrDie(CONFIRM_MILLIS);
    }

    @Override
    public void close() throws IOException {
      try {
        channel.queueDelete(name);
        channel.queueDelete(name + ".retry");
      } finally {
        channel.getConnection().abort();
      }
    }
  }
}
