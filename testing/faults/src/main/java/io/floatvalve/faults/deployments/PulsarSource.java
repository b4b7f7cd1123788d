package io.floatvalve.faults.deployments;

import static io.floatvalve.faults.broker.Broker.SUBSCRIPTION;

import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.deployments.Deployment.Order;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.pulsar.PulsarMessaging;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/** A topic whose subscription an operator has created. */
final class PulsarSource implements Source {
  private static final int PARTITIONS = 3;

  /** What the plain consumer takes out of its receive queue, so that all keys make progress. */
  private static final int PLAIN_IN_HANDLERS = 64;

  record Layout(boolean partitioned, boolean batched) {}

  private final PulsarBroker broker;
  private final PulsarClient client;
  private final String topic;
  private final Deployment deployment;
  private final Layout layout;
  private final Producer<byte[]> producer;

  PulsarSource(
      PulsarBroker broker, PulsarClient client, String name, Deployment deployment, Layout layout)
      throws IOException {
    this.broker = broker;
    this.client = client;
    this.topic = "persistent://public/default/orders-" + name;
    this.deployment = deployment;
    this.layout = layout;
    broker.createTopic(topic, layout.partitioned() ? PARTITIONS : 0);
    producer =
        client
            .newProducer()
            .topic(topic)
            .enableBatching(layout.batched())
            .batcherBuilder(BatcherBuilder.KEY_BASED)
            .blockIfQueueFull(true)
            .sendTimeout(2, TimeUnit.MINUTES)
            .create();
  }

  @Override
  public String name() {
    return topic;
  }

  @Override
  public void publish(int from, int to) throws Exception {
    List<CompletableFuture<?>> confirms = new ArrayList<>();
    for (int number = from; number < to; number++) {
      confirms.add(
          producer
              .newMessage()
              .key(deployment.keyOf(number))
              .properties(Messages.headers(number))
              .value(Messages.payload(number))
              .sendAsync());
    }
    for (CompletableFuture<?> confirm : confirms) {
      confirm.get(2, TimeUnit.MINUTES);
    }
  }

  @Override
  public Messaging connect() {
    var builder = PulsarMessaging.builder().serviceUrl(broker.address());
    return (deployment.admin() ? builder.adminUrl(broker.node.adminUrl()) : builder).build();
  }

  @Override
  public Closeable consumePlainly(PlainHandlers handlers) throws IOException {
    SubscriptionType type =
        switch (deployment.order()) {
          case NONE -> SubscriptionType.Shared;
          case ALL -> SubscriptionType.Failover;
          case BY_KEY -> SubscriptionType.Key_Shared;
        };
    Consumer<byte[]> consumer =
        client
            .newConsumer()
            .topic(topic)
            .subscriptionName(SUBSCRIPTION)
            .subscriptionType(type)
            .subscribe();
    handlers.repeatWhileFewerThan(
        PLAIN_IN_HANDLERS,
        () -> {
          Message<byte[]> message = consumer.receive(100, TimeUnit.MILLISECONDS);
          if (message != null) {
            handlers.submit(
                new Work.Item(message.getValue(), message.getProperties()),
                () -> consumer.acknowledge(message));
          }
        });
    return consumer;
  }

  @Override
  public @Nullable String sequenceOf(int number) {
    return switch (deployment.order()) {
      case NONE -> null;
      case ALL -> layout.partitioned() || layout.batched() ? deployment.keyOf(number) : topic;
      case BY_KEY -> deployment.keyOf(number);
    };
  }

  @Override
  public boolean hasMessageForAnyInstance() {
    return deployment.order() == Order.NONE
        && topics().stream()
            .map(broker.rest::topicStats)
            .anyMatch(
                stats ->
                    stats.number("subscriptions", SUBSCRIPTION, "msgBacklogNoDelayed")
                        > stats.number("subscriptions", SUBSCRIPTION, "unackedMessages"));
  }

  /** Returns the partitions and the retry topic. */
  private List<String> topics() {
    return broker.topics("public/default").stream().filter(each -> each.startsWith(topic)).toList();
  }

  @Override
  public int restarts() {
    return 8;
  }

  @Override
  public void cutConnections() {
    throw new UnsupportedOperationException("only episodes on RabbitMQ draw cuts");
  }

  @Override
  public void drain(Broker.Reader reader) throws IOException {
    for (String each : topics()) {
      broker.drain(client, each, reader);
    }
  }

  @Override
  public void close() throws IOException {
    producer.close();
  }
}
