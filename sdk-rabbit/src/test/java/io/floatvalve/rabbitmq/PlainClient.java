package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.testkit.RabbitNode;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;

/** Prepares and inspects a broker with RabbitMQ's own client. */
final class PlainClient {
  private static final int MANY = 100;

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
          Queue<String> texts = new ConcurrentLinkedQueue<>();
          // A consumer is much faster than basic.get, which then only looks for late messages.
          long count = channel.messageCount(queue);
          if (count > MANY) {
            CountDownLatch cancelled = new CountDownLatch(1);
            String tag =
                channel.basicConsume(
                    queue,
                    true,
                    new DefaultConsumer(channel) {
                      @Override
                      public void handleDelivery(
                          String tag, Envelope envelope, BasicProperties properties, byte[] body) {
                        texts.add(new String(body, StandardCharsets.UTF_8));
                      }

                      @Override
                      public void handleCancelOk(String tag) {
                        cancelled.countDown();
                      }
                    });
            eventually().until(() -> texts.size() >= count);
            channel.basicCancel(tag);
            eventually().until(() -> cancelled.getCount() == 0);
          }
          GetResponse next = channel.basicGet(queue, true);
          while (next != null) {
            texts.add(new String(next.getBody(), StandardCharsets.UTF_8));
            next = channel.basicGet(queue, true);
          }
          channel.queueDelete(queue);
          return new ArrayList<>(texts);
        });
  }
}
