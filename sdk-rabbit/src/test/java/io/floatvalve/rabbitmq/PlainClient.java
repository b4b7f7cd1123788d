package io.floatvalve.rabbitmq;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.testkit.RabbitNode;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Prepares and inspects a broker with RabbitMQ's own client. */
final class PlainClient {
  private final RabbitNode node;

  PlainClient(RabbitNode node) {
    this.node = node;
  }

  <T> T withChannel(AmqpConnection.ChannelCommands<T> commands) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);
    try (Connection connection = factory.newConnection("plain client")) {
      return commands.run(connection.createChannel());
    }
  }

  /** Returns the payloads in a queue, and deletes the queue. */
  List<String> stored(String queue) throws Exception {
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
}
