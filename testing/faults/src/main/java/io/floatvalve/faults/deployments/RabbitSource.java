package io.floatvalve.faults.deployments;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.deployments.Deployment.Change;
import io.floatvalve.faults.deployments.Deployment.Order;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A queue that an operator has created. The broker moves what it drops to a second one. */
final class RabbitSource implements Source {
  private static final String SINGLE_ACTIVE = "x-single-active-consumer";
  private static final String DROPPED = "-dropped";
  private static final int CEILING = 250;

  /** The default of Spring AMQP. */
  private static final int PLAIN_PREFETCH = 250;

  private final RabbitBroker broker;
  private final String queue;
  private final Deployment deployment;
  private final boolean singleActive;
  private final Connection connection;
  private final Channel channel;
  private final @Nullable FaultProxy proxy;

  RabbitSource(
      RabbitBroker broker, String queue, Deployment deployment, Map<String, Object> arguments)
      throws Exception {
    this.broker = broker;
    this.queue = queue;
    this.deployment = deployment;
    singleActive = arguments.containsKey(SINGLE_ACTIVE);
    connection = RabbitBroker.connectPlainly(broker.node());
    channel = connection.createChannel();
    channel.confirmSelect();
    Map<String, Object> all = new HashMap<>(arguments);
    all.putAll(Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue + DROPPED));
    channel.queueDeclare(queue, true, false, false, all);
    channel.queueDeclare(queue + DROPPED, true, false, false, Map.of());
    proxy = deployment.change() == Change.RESTARTS_AND_CUTS ? broker.node().openProxy() : null;
  }

  static Map<String, Object> drawArguments(Draw draw, Deployment deployment) {
    boolean cuts = deployment.change() == Change.RESTARTS_AND_CUTS;
    boolean loop = deployment.change() == Change.RESTART_LOOP; // only it reaches a delivery limit
    boolean classic = !cuts && draw.chance("classic queue", loop ? 0.1 : 0.3);
    Map<String, Object> arguments =
        new HashMap<>(Map.of("x-queue-type", classic ? "classic" : "quorum"));
    if (!classic && draw.chance("no delivery limit", loop ? 0.1 : 0.5)) {
      arguments.put("x-delivery-limit", -1);
    }
    if (draw.chance(
        "single active", deployment.order() == Order.NONE || cuts ? 0.2 : loop ? 0.4 : 0.8)) {
      arguments.put(SINGLE_ACTIVE, true);
    }
    return arguments;
  }

  @Override
  public String name() {
    return queue;
  }

  @Override
  public void publish(int from, int to) throws Exception {
    for (int number = from; number < to; number++) {
      var properties = RabbitBroker.properties(number).messageId(Integer.toString(number));
      channel.basicPublish("", queue, properties.build(), Messages.payload(number));
    }
    channel.waitForConfirmsOrDie(60_000);
  }

  @Override
  public Messaging connect() {
    var builder =
        RabbitMessaging.builder()
            .uri(proxy == null ? broker.address() : RabbitBroker.address(proxy));
    return (deployment.admin() ? builder.managementUri(broker.node().managementUrl()) : builder)
        .build();
  }

  @Override
  public Closeable consumePlainly(PlainHandlers handlers) throws Exception {
    ConnectionFactory factory = RabbitBroker.plainClient(broker.node());
    if (proxy != null) {
      factory.setPort(proxy.port());
      factory.setAutomaticRecoveryEnabled(true);
      factory.setNetworkRecoveryInterval(100);
    }
    Connection own = factory.newConnection();
    Channel consuming = own.createChannel();
    consuming.basicQos(PLAIN_PREFETCH);
    consuming.basicConsume(
        queue,
        false,
        (tag, message) ->
            handlers.submit(
                new Work.Item(message.getBody(), RabbitBroker.headers(message.getProperties())),
                () -> consuming.basicAck(message.getEnvelope().getDeliveryTag(), false)),
        tag -> {});
    return () -> own.abort(30_000); // like close, but it accepts a connection that was cut
  }

  @Override
  public @Nullable String sequenceOf(int number) {
    if (deployment.order() == Order.NONE || (deployment.overlaps() && !singleActive)) {
      return null;
    }
    return deployment.order() == Order.ALL ? queue : deployment.keyOf(number);
  }

  @Override
  public boolean hasMessageForAnyInstance() throws IOException {
    return !singleActive && channel.messageCount(queue) > 0;
  }

  /** More than the default delivery limit of 20. */
  @Override
  public int restarts() {
    return 25;
  }

  @Override
  public boolean hasDropped() throws IOException {
    return channel.messageCount(queue + DROPPED) > 0;
  }

  @Override
  public List<Integer> dropped() throws Exception {
    List<Integer> numbers = new ArrayList<>();
    broker.drain(
        queue + DROPPED,
        (payload, headers) -> {
          if (String.valueOf(headers.get("x-first-death-reason")).equals("delivery_limit")) {
            numbers.add(Messages.number(payload));
          }
        });
    return numbers;
  }

  /**
   * An ordered consumer spends a part of a short life collecting requeued messages. And a standby
   * that happens to stop after the active consumer takes over, which uses a further delivery.
   */
  @Override
  public int documentedDrops() {
    boolean ordered = deployment.order() != Order.NONE;
    if (deployment.change() != Change.RESTART_LOOP || (!ordered && !singleActive)) {
      return 0;
    }
    // An ordered standby handles no retries, so nothing delays its stop.
    return ordered && singleActive ? CEILING : deployment.instances() * CEILING;
  }

  @Override
  public void cutConnections() {
    Objects.requireNonNull(proxy).cut(FaultProxy.Cut.RESET);
  }

  @Override
  public void drain(Broker.Reader reader) throws Exception {
    broker.drain(queue, reader);
    broker.drain(queue + ".retry", reader);
  }

  @Override
  public void close() throws IOException {
    try (connection;
        proxy) {
      channel.queueDelete(queue);
      channel.queueDelete(queue + DROPPED);
      channel.queueDelete(queue + ".retry");
    }
  }
}
