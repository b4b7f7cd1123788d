package io.floatvalve.benchmarks.fleet;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;

/** RabbitMQ, with a quorum queue for each run. */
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
  public Queue createQueue(String name) throws Exception {
    try (Messaging messaging = RabbitMessaging.create(node.uri())) {
      messaging.declare(name);
    }
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    Channel channel = factory.newConnection().createChannel();
    channel.confirmSelect();
    return new Queue() {
      @Override
      public void publish(byte[] payload) throws IOException {
        channel.basicPublish("", name, MessageProperties.MINIMAL_PERSISTENT_BASIC, payload);
      }

      @Override
      public void awaitConfirms() throws Exception {
        channel.waitForConfirmsOrDie(CONFIRM_MILLIS);
      }

      @Override
      public void close() {
        channel.getConnection().abort();
      }
    };
  }

  @Override
  public void close() {
    node.close();
  }
}
