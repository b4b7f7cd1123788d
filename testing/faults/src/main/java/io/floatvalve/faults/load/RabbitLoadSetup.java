package io.floatvalve.faults.load;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;

/** The {@link LoadSetup} on RabbitMQ. */
public final class RabbitLoadSetup extends LoadSetup {
  static final String RETRY = SOURCE + ".retry";

  /** The user of the publishers and consumers. Some faults change its password or permissions. */
  static final String USER = "application";

  private final RabbitBroker broker;
  private volatile String password = "first";
  private volatile boolean quorum;

  /**
   * Starts a broker.
   *
   * @param count the number of nodes. Several nodes form a cluster.
   */
  public RabbitLoadSetup(int count) throws IOException {
    broker = RabbitBroker.start(count);
    for (RabbitNode node : broker.nodes()) {
      proxies.add(FaultProxy.to(node.host(), node.port()));
    }
    RabbitNode first = broker.node();
    String users = "rabbit_auth_backend_internal";
    first.callErlang(users, "add_user", USER, password, "guest");
    first.callErlang(users, "set_permissions", USER, "/", ".*", ".*", ".*", "guest");
  }

  @Override
  void createQueues(EpisodeSettings settings) throws Exception {
    quorum = settings.quorum();
    try (Connection connection = RabbitBroker.connectPlainly(broker.node());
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
    broker.node().syncDeclarations();
  }

  /** Returns whether the source, retry and dead-letter queues are quorum queues. */
  boolean hasQuorumQueues() {
    return quorum;
  }

  @Override
  RabbitBroker broker() {
    return broker;
  }

  @Override
  HostileClient connectHostileClient() throws Exception {
    return new RabbitHostileClient(RabbitBroker.plainClient(broker.node()));
  }

  @Override
  String address() {
    return RabbitBroker.address(proxies.get(0));
  }

  /** Sets the password that {@link Messaging} uses for new connections. */
  void usePassword(String changed) {
    password = changed;
  }

  @Override
  Messaging connect(Consumer<Event> listener) {
    return RabbitMessaging.builder()
        .uri(proxies.stream().map(proxy -> RabbitBroker.address(proxy)).toArray(String[]::new))
        .credentials(USER, () -> password)
        .onEvent(listener)
        .build();
  }

  @Override
  List<Fault> faults(Timeline timeline, Random random) {
    return new RabbitFaults(this, timeline, random).all();
  }

  @Override
  void readQueues(Timeline timeline) throws Exception {
    broker.drain(SOURCE, timeline.finder(Timeline.Place.QUEUE));
    broker.drain(RETRY, timeline.finder(Timeline.Place.QUEUE));
    broker.drain(DEAD_LETTERS, timeline.finder(Timeline.Place.DEAD_LETTERS));
  }
}
