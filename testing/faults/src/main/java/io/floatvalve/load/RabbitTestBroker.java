package io.floatvalve.load;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Starts a RabbitMQ broker or a cluster for the load tests. */
final class RabbitTestBroker implements TestBroker {
  static final String RETRY = SOURCE + ".retry";
  private static final Duration READ_TIMEOUT = Duration.ofMinutes(1);
  private static final int RECEIVE_MILLIS = 500;

  /** The user of the publishers and consumers. Some faults change its password or permissions. */
  static final String USER = "application";

  private final List<RabbitNode> nodes;
  private final List<FaultProxy> proxies = new ArrayList<>();
  private volatile String password = "first";
  private volatile boolean quorum;

  RabbitTestBroker() throws Exception {
    this(1);
  }

  /**
   * Starts a broker.
   *
   * @param count the number of nodes. Several nodes form a cluster.
   */
  RabbitTestBroker(int count) throws Exception {
    nodes = count == 1 ? List.of(RabbitNode.start()) : RabbitNode.startCluster(count);
    for (RabbitNode node : nodes) {
      proxies.add(FaultProxy.to(node.host(), node.port()));
    }
    RabbitNode first = nodes.get(0);
    String users = "rabbit_auth_backend_internal";
    first.callErlang(users, "add_user", USER, password, "guest");
    first.callErlang(users, "set_permissions", USER, "/", ".*", ".*", ".*", "guest");
  }

  @Override
  public void createQueues(EpisodeSettings settings) throws Exception {
    quorum = settings.quorum();
    try (Connection connection = connectDirectly();
        Channel channel = connection.createChannel()) {
      for (String each : List.of(SOURCE, RETRY, DEAD_LETTERS)) {
        channel.queueDelete(each);
      }
      // Some faults limit the length of the queue. Without reject-publish, the queue would then
      // drop messages.
      Map<String, Object> arguments =
          Map.of(
              "x-overflow",
              "reject-publish",
              "x-queue-type",
              quorum ? "quorum" : "classic",
              "x-single-active-consumer",
              settings.order() != EpisodeSettings.Order.NONE);
      channel.queueDeclare(SOURCE, true, false, false, arguments);
    }
    nodes.get(0).syncDeclarations();
  }

  /** Returns whether the source, retry and dead-letter queues are quorum queues. */
  boolean hasQuorumQueues() {
    return quorum;
  }

  /** Connects as the user "guest", without the proxy. No fault closes this connection. */
  Connection connectDirectly() throws Exception {
    return directFactory().newConnection();
  }

  private ConnectionFactory directFactory() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(nodes.get(0).uri());
    factory.setAutomaticRecoveryEnabled(false);
    return factory;
  }

  @Override
  public HostileClient connectHostileClient() throws Exception {
    return new RabbitHostileClient(directFactory());
  }

  @Override
  public String address() {
    FaultProxy first = proxies.get(0);
    return "amqp://guest:guest@" + first.host() + ":" + first.port();
  }

  @Override
  public void resetConnections() {
    proxies.forEach(proxy -> proxy.cut(FaultProxy.Cut.RESET));
  }

  @Override
  public int connections() {
    return proxies.stream().mapToInt(FaultProxy::connections).sum();
  }

  /** Sets the password that {@link Messaging} uses for new connections. */
  void usePassword(String changed) {
    password = changed;
  }

  @Override
  public Messaging connect(Consumer<Event> listener) {
    return RabbitMessaging.builder()
        .uri(
            proxies.stream()
                .map(proxy -> "amqp://" + proxy.host() + ":" + proxy.port())
                .toArray(String[]::new))
        .credentials(USER, () -> password)
        .onEvent(listener)
        .build();
  }

  @Override
  public List<Fault> faults(MessageRecords records, Random random) {
    return new RabbitFaults(this, nodes, proxies, records, random).all();
  }

  /** Removes and records all ready messages of a queue. Returns false if it does not exist. */
  static boolean read(
      Connection connection, String queue, MessageRecords.Place place, MessageRecords records)
      throws IOException {
    Channel channel = connection.createChannel();
    try {
      for (GetResponse next; (next = channel.basicGet(queue, true)) != null; ) {
        records.recordFound(number(next.getBody(), next.getProps()), place);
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
  static int replyCode(IOException failure) {
    return failure.getCause() instanceof ShutdownSignalException shutdown
            && shutdown.getReason() instanceof AMQP.Channel.Close close
        ? close.getReplyCode()
        : 0;
  }

  @Override
  public void readQueues(MessageRecords records) throws Exception {
    readIfExists(SOURCE, MessageRecords.Place.QUEUE, records);
    readIfExists(RETRY, MessageRecords.Place.QUEUE, records);
    readIfExists(DEAD_LETTERS, MessageRecords.Place.DEAD_LETTERS, records);
  }

  private void readIfExists(String queue, MessageRecords.Place place, MessageRecords records)
      throws Exception {
    long end = System.nanoTime() + READ_TIMEOUT.toNanos();
    while (true) {
      try (Connection connection = connectDirectly()) {
        consumeAll(connection.createChannel(), queue, place, records);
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
  private static void consumeAll(
      Channel channel, String queue, MessageRecords.Place place, MessageRecords records)
      throws Exception {
    BlockingQueue<Delivery> arrived = new LinkedBlockingQueue<>();
    channel.basicConsume(queue, true, (tag, message) -> arrived.add(message), tag -> {});
    Delivery next;
    do {
      next = arrived.poll(RECEIVE_MILLIS, TimeUnit.MILLISECONDS);
      if (next != null) {
        records.recordFound(number(next.getBody(), next.getProperties()), place);
      }
    } while (next != null || channel.messageCount(queue) > 0);
  }

  private static int number(byte[] payload, AMQP.BasicProperties properties) {
    Map<String, Object> headers = properties.getHeaders();
    return MessageNumber.of(payload, headers == null ? Map.of() : headers);
  }

  @Override
  public void close() {
    proxies.forEach(FaultProxy::close);
    nodes.forEach(RabbitNode::close);
  }
}
