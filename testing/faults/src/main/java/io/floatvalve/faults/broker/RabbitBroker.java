package io.floatvalve.faults.broker;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A RabbitMQ node or cluster, and what a plain client does with it. */
public record RabbitBroker(List<RabbitNode> nodes) implements Broker {
  private static final Duration READ_TIMEOUT = Duration.ofMinutes(1);
  private static final int RECEIVE_MILLIS = 500;

  /** Starts this many nodes. Several nodes form a cluster. */
  public static RabbitBroker start(int count, String... settings) {
    List<String> lines = List.of(settings);
    return new RabbitBroker(
        count == 1 ? List.of(RabbitNode.start(lines)) : RabbitNode.startCluster(count, lines));
  }

  /** Starts one node with the management API. */
  public static RabbitBroker startManaged() {
    return new RabbitBroker(List.of(RabbitNode.startManaged()));
  }

  /** Returns the first node. */
  public RabbitNode node() {
    return nodes.get(0);
  }

  @Override
  public String name() {
    return "RabbitMQ " + node().version();
  }

  @Override
  public String address() {
    return node().uri();
  }

  public static String address(FaultProxy proxy) {
    return "amqp://" + proxy.host() + ":" + proxy.port();
  }

  @Override
  public RabbitMessaging connect() {
    return RabbitMessaging.create(address());
  }

  /** Returns a plain client of the user "guest", which uses no proxy and does not reconnect. */
  public static ConnectionFactory plainClient(RabbitNode node) {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setHost(node.host());
    factory.setPort(node.port());
    factory.setAutomaticRecoveryEnabled(false);
    factory.setChannelRpcTimeout(60_000);
    return factory;
  }

  public static Connection connectPlainly(RabbitNode node) throws IOException, TimeoutException {
    return plainClient(node).newConnection();
  }

  /** Returns the properties with which a plain client publishes a message. */
  public static AMQP.BasicProperties.Builder properties(int number) {
    return new AMQP.BasicProperties.Builder()
        .deliveryMode(2)
        .headers(new HashMap<>(Messages.headers(number)));
  }

  public static Map<String, Object> headers(AMQP.BasicProperties properties) {
    return Objects.requireNonNullElse(properties.getHeaders(), Map.of());
  }

  /** Removes and records all ready messages of a queue. Returns false if it does not exist. */
  public static boolean takeReady(Connection connection, String queue, Reader reader)
      throws IOException {
    Channel channel = connection.createChannel();
    try {
      for (GetResponse next; (next = channel.basicGet(queue, true)) != null; ) {
        reader.read(next.getBody(), headers(next.getProps()));
      }
      return true;
    } catch (IOException e) {
      if (replyCode(e) == AMQP.NOT_FOUND) {
        return false;
      }
      throw e;
    }
  }

  /** Returns the reply code with which the broker has closed the channel, or 0 if it has not. */
  public static int replyCode(IOException failure) {
    return failure.getCause() instanceof ShutdownSignalException shutdown
            && shutdown.getReason() instanceof AMQP.Channel.Close close
        ? close.getReplyCode()
        : 0;
  }

  /** Removes and records all messages of a queue, if it exists. */
  public void drain(String queue, Reader reader) throws Exception {
    long end = System.nanoTime() + READ_TIMEOUT.toNanos();
    while (true) {
      try (Connection connection = connectPlainly(node())) {
        consumeAll(connection.createChannel(), queue, reader);
        return;
      } catch (IOException e) {
        if (replyCode(e) == AMQP.NOT_FOUND) {
          return;
        }
        // After a restart of the broker, a queue can need some time until it has a leader.
        if (replyCode(e) != AMQP.INTERNAL_ERROR || System.nanoTime() > end) {
          throw e;
        }
        TimeUnit.SECONDS.sleep(1);
      }
    }
  }

  /**
   * Receives and records all messages of a queue. Uses a consumer, because a quorum queue with a
   * single active consumer refuses {@code basic.get}.
   */
  private static void consumeAll(Channel channel, String queue, Reader reader) throws Exception {
    BlockingQueue<Delivery> arrived = new LinkedBlockingQueue<>();
    channel.basicConsume(queue, true, (tag, message) -> arrived.add(message), tag -> {});
    Delivery next;
    do {
      next = arrived.poll(RECEIVE_MILLIS, TimeUnit.MILLISECONDS);
      if (next != null) {
        reader.read(next.getBody(), headers(next.getProperties()));
      }
    } while (next != null || channel.messageCount(queue) > 0);
  }

  @Override
  public void close() {
    nodes.forEach(RabbitNode::close);
  }
}
