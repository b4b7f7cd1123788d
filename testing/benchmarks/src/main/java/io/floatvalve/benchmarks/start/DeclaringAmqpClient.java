package io.floatvalve.benchmarks.start;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Payloads;
import io.floatvalve.benchmarks.library.PlainRabbit;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;

/**
 * amqp-client with the work that Floatvalve does at a start: it has two connections, and declares
 * an exchange, a quorum queue and a binding for each consumer. It does not track its confirms.
 */
record DeclaringAmqpClient(Connection consuming, Connection publishing) implements Library {
  static Library connect(String url) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(url);
    factory.setNetworkRecoveryInterval(100);
    return new DeclaringAmqpClient(factory.newConnection(), factory.newConnection());
  }

  @Override
  public void listen(String name, IntConsumer handler) throws IOException {
    Channel channel = consuming.createChannel();
    channel.exchangeDeclare(name, "direct", true);
    channel.queueDeclare(name, true, false, false, Map.of("x-queue-type", "quorum"));
    channel.queueBind(name, name, name);
    PlainRabbit.listen(channel, name, handler);
  }

  @Override
  public Sender openSender(String name) throws IOException {
    Channel channel = publishing.createChannel();
    channel.confirmSelect();
    return number -> {
      try {
        channel.basicPublish(
            name, name, true, MessageProperties.MINIMAL_PERSISTENT_BASIC, Payloads.of(number, 100));
      } catch (IOException | ShutdownSignalException e) {
        // The client throws until it has reconnected.
      }
      return CompletableFuture.completedFuture(false);
    };
  }

  @Override
  public void close() throws IOException {
    publishing.close();
    consuming.close();
  }
}
