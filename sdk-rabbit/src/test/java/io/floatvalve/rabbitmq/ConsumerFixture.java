package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.FailureReport.watch;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.FailureReport;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Creates queues on a broker, publishes to them, and provides a {@link RabbitMessaging} that is
 * connected to the broker.
 */
final class ConsumerFixture implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final AtomicInteger NAMES = new AtomicInteger();

  final RabbitNode node;
  final PlainClient broker;
  final List<Event> events = new CopyOnWriteArrayList<>();
  final RabbitMessaging messaging;
  private final List<Connection> otherConnections = new CopyOnWriteArrayList<>();

  ConsumerFixture(RabbitNode node) {
    this(node, RabbitMessaging.builder().uri(node.uri()));
  }

  ConsumerFixture(RabbitNode node, RabbitMessaging.Builder builder) {
    this.node = node;
    this.broker = new PlainClient(node);
    this.messaging = watch(builder.onEvent(events::add).build());
    FailureReport.add("events", () -> List.copyOf(events));
  }

  static String newName(String what) {
    return "consume-" + ProcessHandle.current().pid() + "-" + what + "-" + NAMES.incrementAndGet();
  }

  String queue(String type) throws Exception {
    return queue(type, Map.of());
  }

  String queue(String type, Map<String, Object> arguments) throws Exception {
    String name = newName(type);
    declare(name, type, arguments);
    return name;
  }

  void declare(String name, String type, Map<String, Object> arguments) throws Exception {
    Map<String, Object> all = new HashMap<>(arguments);
    all.put("x-queue-type", type);
    broker.withChannel(channel -> channel.queueDeclare(name, true, false, false, all));
  }

  void delete(String queue) throws Exception {
    broker.withChannel(channel -> channel.queueDelete(queue));
  }

  /** Publishes messages with the numbers {@code from} to {@code to - 1}. Waits for the confirms. */
  void publish(String queue, int from, int to) throws Exception {
    publishPadded(queue, from, to, 0);
  }

  void publishPadded(String queue, int from, int to, int spaces) throws Exception {
    broker.withChannel(
        channel -> {
          channel.confirmSelect();
          for (int i = from; i < to; i++) {
            byte[] body = (i + " ".repeat(spaces)).getBytes(StandardCharsets.UTF_8);
            channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC, body);
          }
          return confirmed(channel);
        });
  }

  void publish(String queue, @Nullable BasicProperties properties, byte[] body) throws Exception {
    broker.withChannel(
        channel -> {
          channel.confirmSelect();
          channel.basicPublish("", queue, properties, body);
          return confirmed(channel);
        });
  }

  private static boolean confirmed(Channel channel) {
    try {
      channel.waitForConfirmsOrDie(TIMEOUT.toMillis());
      return true;
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  /** Starts another consumer of an empty queue. It blocks on one message of its own. */
  void addBusyConsumer(String queue) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);
    Connection connection = factory.newConnection();
    otherConnections.add(connection);
    Channel channel = connection.createChannel();
    channel.basicQos(1);
    CompletableFuture<String> busy = new CompletableFuture<>();
    channel.basicConsume(queue, (tag, message) -> busy.complete(tag), tag -> {});
    publish(queue, -1, 0);
    busy.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  long ready(String queue) throws Exception {
    return broker.withChannel(channel -> channel.messageCount(queue));
  }

  long consumers(String queue) throws Exception {
    return broker.withChannel(channel -> channel.consumerCount(queue));
  }

  /** Removes all ready messages from a queue, and returns them. */
  List<GetResponse> receiveAll(String queue) throws Exception {
    return broker.withChannel(
        channel -> {
          List<GetResponse> all = new ArrayList<>();
          GetResponse next = channel.basicGet(queue, true);
          while (next != null) {
            all.add(next);
            next = channel.basicGet(queue, true);
          }
          return all;
        });
  }

  boolean reported(Event.Type type, String part) {
    return events.stream().anyMatch(e -> e.type() == type && e.text().contains(part));
  }

  static String text(byte[] body) {
    return new String(body, StandardCharsets.UTF_8);
  }

  static int number(Delivery<byte[]> delivery) {
    return Integer.parseInt(text(delivery.message().payload()));
  }

  static Delivery<byte[]> next(PullConsumer<byte[]> consumer) throws InterruptedException {
    return Objects.requireNonNull(consumer.poll(TIMEOUT), "no message arrived");
  }

  static MessagingBuilder through(RabbitNode node, FaultProxy proxy) {
    return new MessagingBuilder().uri(node.uri().replace(":" + node.port(), ":" + proxy.port()));
  }

  @Override
  public void close() {
    messaging.close();
    otherConnections.forEach(Connection::abort);
  }
}
