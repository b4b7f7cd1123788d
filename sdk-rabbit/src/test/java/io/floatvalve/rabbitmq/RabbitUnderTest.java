package io.floatvalve.rabbitmq;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.PublisherBrokerUnderTest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;

/** Lets the contract tests run on RabbitMQ, with durable classic queues. */
final class RabbitUnderTest implements PublisherBrokerUnderTest {
  private static final AtomicLong NAMES = new AtomicLong();

  private final RabbitNode node;

  RabbitUnderTest(RabbitNode node) {
    this.node = node;
  }

  /** Commands on a new channel of RabbitMQ's client. */
  interface ChannelCommands<T> {
    T run(Channel channel) throws IOException;
  }

  <T> T withChannel(ChannelCommands<T> commands) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);
    try (Connection connection = factory.newConnection("contract")) {
      return commands.run(connection.createChannel());
    }
  }

  @Override
  public FaultProxy openProxy() throws IOException {
    return FaultProxy.to(node.host(), node.port());
  }

  @Override
  public Broker connect(FaultProxy proxy) {
    return RabbitBroker.connect(
        ConnectionSettings.at(node.uri().replace(":" + node.port(), ":" + proxy.port()))
            .withHeartbeat(Duration.ofSeconds(5)));
  }

  @Override
  public Address newDestination() throws Exception {
    String queue = "contract-" + ProcessHandle.current().pid() + "-" + NAMES.incrementAndGet();
    withChannel(channel -> channel.queueDeclare(queue, true, false, false, null));
    return Address.queue(queue);
  }

  @Override
  public List<String> stored(Address destination) throws Exception {
    String queue = Objects.requireNonNull(destination.name());
    return withChannel(
        channel -> {
          List<String> texts = new ArrayList<>();
          GetResponse next = channel.basicGet(queue, true);
          while (next != null) {
            texts.add(new String(next.getBody(), StandardCharsets.UTF_8));
            next = channel.basicGet(queue, true);
          }
          channel.queueDelete(queue);
          return texts;
        });
  }

  @Override
  public boolean resendsByItself() {
    return false;
  }

  @Override
  public Message invalid() {
    return Message.builder(new byte[1]).messageId("i".repeat(256)).build();
  }

  @Override
  public void kill() {
    node.syncDeclarations(); // otherwise, a queue that was just declared can be lost
    node.kill();
  }

  @Override
  public void restart() {
    node.restart();
  }
}
