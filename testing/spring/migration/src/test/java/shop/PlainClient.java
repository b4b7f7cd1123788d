package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;

/** Fills and reads queues with RabbitMQ's own client. It deletes its queues when it is closed. */
final class PlainClient implements AutoCloseable {
  final Channel channel;
  private final Connection connection;
  private final List<String> queues = new ArrayList<>();

  PlainClient(RabbitNode broker) throws Exception {
    var factory = new ConnectionFactory();
    factory.setHost(broker.host());
    factory.setPort(broker.port());
    factory.setAutomaticRecoveryEnabled(false);
    connection = factory.newConnection();
    channel = connection.createChannel();
    channel.confirmSelect();
  }

  /** Returns a new queue, whose rejected messages go to {@code QUEUE.rejected}. */
  String newQueue(String type) throws IOException {
    return newQueue(Map.of("x-queue-type", type));
  }

  String newQueue(Map<String, Object> more) throws IOException {
    String name = "q" + UUID.randomUUID();
    Map<String, Object> arguments = new HashMap<>(more);
    arguments.put("x-dead-letter-exchange", "");
    arguments.put("x-dead-letter-routing-key", declare(name + ".rejected", Map.of()));
    return declare(name, arguments);
  }

  String declare(String name, Map<String, Object> arguments) throws IOException {
    queues.add(name);
    return channel.queueDeclare(name, true, false, false, arguments).getQueue();
  }

  static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj(String::valueOf).toList();
  }

  static AMQP.BasicProperties.Builder text() {
    return new AMQP.BasicProperties.Builder().contentType("text/plain");
  }

  void send(String queue, List<String> bodies) throws Exception {
    send("", queue, text(), bodies);
  }

  void send(
      String exchange, String key, AMQP.BasicProperties.Builder properties, List<String> bodies)
      throws Exception {
    for (String each : bodies) {
      channel.basicPublish(exchange, key, properties.messageId(each).build(), each.getBytes(UTF_8));
    }
    channel.waitForConfirmsOrDie(60_000);
  }

  long count(String queue) throws IOException {
    return channel.messageCount(queue);
  }

  /** Waits for at least this many messages, and removes all. */
  List<String> take(String queue, int least) throws IOException {
    eventually().until(() -> count(queue) >= least);
    List<String> bodies = new ArrayList<>();
    for (GetResponse each = channel.basicGet(queue, true);
        each != null;
        each = channel.basicGet(queue, true)) {
      bodies.add(new String(each.getBody(), UTF_8));
    }
    return bodies;
  }

  /** Removes messages until each of these has been among them, and returns all. */
  List<String> takeEach(String queue, List<String> expected) {
    List<String> found = new ArrayList<>();
    eventually()
        .untilAsserted(
            () -> {
              found.addAll(take(queue, 0));
              Set<String> missing = new HashSet<>(expected);
              found.forEach(missing::remove);
              assertThat(missing.size()).as("lost messages").isZero();
            });
    return found;
  }

  @Override
  public void close() throws IOException {
    for (String each : queues) {
      channel.queueDelete(each);
    }
    connection.close();
  }
}
