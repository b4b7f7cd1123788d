package io.floatvalve.demo;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;

/** The demo on RabbitMQ. */
final class RabbitDemo implements DemoBroker {
  /** An exchange that exists on every broker. */
  private static final String EXCHANGE = "amq.direct";

  private final String queue = "floatvalve-demo-" + UUID.randomUUID();
  private final List<String> allQueues = new CopyOnWriteArrayList<>(List.of(queue));
  private final RabbitNode node;
  private final FaultProxy network;
  private final RabbitMessaging publishing;
  private final RabbitMessaging consuming;

  private RabbitDemo(RabbitNode node) throws IOException {
    this.node = node;
    network = FaultProxy.to(node.host(), node.port());
    publishing = RabbitMessaging.create(throughProxy(node.uri(), network.port()));
    consuming = RabbitMessaging.create(node.uri());
    consuming.declare(
        RabbitQueue.classic(queue)
            .bind(EXCHANGE, queue)
            .argument("x-max-length", 150)
            .argument("x-overflow", "reject-publish")
            .argument("x-expires", 60_000)); // deletes the queue if this process is killed
    if (node.origin() == RabbitNode.Origin.EXTERNAL) {
      Runtime.getRuntime().addShutdownHook(new Thread(this::deleteQueues));
    }
  }

  public static void main(String[] args) {
    Demo.run(() -> new RabbitDemo(RabbitNode.findOrStart()));
  }

  private static String throughProxy(String uri, int port) {
    URI broker = URI.create(uri);
    String credentials = broker.getRawUserInfo() == null ? "" : broker.getRawUserInfo() + "@";
    String path = broker.getRawPath() == null ? "" : broker.getRawPath();
    return broker.getScheme() + "://" + credentials + "127.0.0.1:" + port + path;
  }

  @Override
  public String description() {
    return "RabbitMQ "
        + node.version()
        + (node.origin() == RabbitNode.Origin.EXTERNAL
            ? " at " + node.host() + ":" + node.port()
            : ", started for this demo only");
  }

  @Override
  public Messaging publishing() {
    return publishing;
  }

  @Override
  public Messaging consuming() {
    return consuming;
  }

  @Override
  public Publisher<String> openPublisher() {
    return publishing.exchangePublisher(EXCHANGE, queue, Codec.text()).open();
  }

  @Override
  public MessageConsumer startConsumer(MessageHandler<String> handler) {
    return consuming
        .consumer(queue, Codec.text())
        .declareRetryQueues(false)
        .prefetch(50) // so that messages wait in the queue while the consumer pauses
        .start(handler);
  }

  @Override
  public boolean refusesMessages() {
    return true;
  }

  @Override
  public void withholdConfirms() {
    network.stall(FaultProxy.Direction.FROM_BROKER);
  }

  @Override
  public int cutConnection() {
    int connections = network.cut(FaultProxy.Cut.RESET);
    network.unstall();
    return connections;
  }

  @Override
  public String uri() {
    return node.uri();
  }

  @Override
  public String createQueue(String name) {
    String fullName = queue + "-" + name;
    allQueues.add(fullName);
    consuming.declare(RabbitQueue.classic(fullName).argument("x-expires", 300_000));
    return fullName;
  }

  @Override
  public Publisher<String> publisherTo(String queue) {
    return consuming.publisher(queue, Codec.text()).open();
  }

  @Override
  public <T> ConsumerBuilder<T> consumer(String queue, Codec<T> codec) {
    return consuming.consumer(queue, codec).declareRetryQueues(false);
  }

  @Override
  public void close() {
    publishing.close();
    consuming.close();
    network.close();
    node.close();
  }

  private void deleteQueues() {
    var factory = new ConnectionFactory();
    try {
      factory.setUri(node.uri());
      try (var connection = factory.newConnection();
          var channel = connection.createChannel()) {
        for (String each : allQueues) {
          channel.queueDelete(each);
        }
      }
    } catch (Exception e) {
      System.err.println("The queues " + allQueues + " could not be deleted: " + e);
    }
  }
}
