package io.floatvalve.demo;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;

/** The demo on Pulsar. */
final class PulsarDemo implements DemoBroker {
  private static final String TOPIC = "floatvalve-demo";

  private final PulsarNode node = PulsarNode.start();
  private final FaultProxy network = node.openProxy();
  private final PulsarMessaging publishing =
      PulsarMessaging.builder()
          .serviceUrl("pulsar://127.0.0.1:" + network.port())
          .client(settings -> settings.listenerName(PulsarNode.listenerName(network.port())))
          .build();
  private final PulsarMessaging consuming = PulsarMessaging.create(node.serviceUrl());

  public static void main(String[] args) {
    Demo.run(PulsarDemo::new);
  }

  @Override
  public String description() {
    return "Apache Pulsar, started for this demo only";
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
    consuming.declareSubscription(TOPIC, "demo");
    return publishing.publisher(TOPIC, Codec.text()).open();
  }

  @Override
  public MessageConsumer startConsumer(MessageHandler<String> handler) {
    return consuming.consumer(TOPIC, Codec.text()).subscription("demo").start(handler);
  }

  @Override
  public boolean refusesMessages() {
    return false;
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
    return node.serviceUrl();
  }

  @Override
  public String createQueue(String name) {
    consuming.declareSubscription(TOPIC + "-" + name, "demo");
    return TOPIC + "-" + name;
  }

  @Override
  public Publisher<String> publisherTo(String queue) {
    return consuming.publisher(queue, Codec.text()).open();
  }

  @Override
  public <T> ConsumerBuilder<T> consumer(String queue, Codec<T> codec) {
    return consuming.consumer(queue, codec).subscription("demo");
  }

  @Override
  public void close() {
    publishing.close();
    consuming.close();
    network.close();
    node.close();
  }
}
