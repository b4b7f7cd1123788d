package io.floatvalve.pulsar;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.pulsar.internal.message.MessageMapper;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Reader;

/** Lets the contract tests run on Pulsar, with topics that have no partitions. */
final class PulsarUnderTest implements BrokerUnderTest {
  private final PulsarNode node;
  private final String namespace;
  private final int keepAliveSeconds;
  // Shared by all tests, because closing a Pulsar client takes seconds.
  private final PulsarMessaging publishing;

  private PulsarUnderTest(PulsarNode node, String namespace, int keepAliveSeconds) {
    this.node = node;
    this.namespace = namespace;
    this.keepAliveSeconds = keepAliveSeconds;
    this.publishing = PulsarMessaging.create(node.serviceUrl());
  }

  /** Its connections detect a stalled network within seconds. */
  static PulsarUnderTest forConsumers(PulsarNode node) {
    return new PulsarUnderTest(node, "public/default", 3);
  }

  /** Its topics drop the duplicates that Pulsar's client sends after a lost connection. */
  static PulsarUnderTest forPublishers(PulsarNode node) {
    String namespace = "public/contract-" + UUID.randomUUID();
    node.rest().createNamespace(namespace);
    node.rest().send("POST", "namespaces/" + namespace + "/deduplication", "true");
    return new PulsarUnderTest(node, namespace, 30);
  }

  @Override
  public FaultProxy openProxy() {
    return node.openProxy();
  }

  @Override
  public Messaging connect(FaultProxy proxy, Timeouts timeouts, List<Consumer<Event>> listeners) {
    PulsarMessaging.Builder builder =
        new MessagingBuilder()
            .timeouts(timeouts)
            .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
            .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())))
            .client(client -> client.keepAliveInterval(keepAliveSeconds, TimeUnit.SECONDS));
    listeners.forEach(builder::onEvent);
    return builder.build();
  }

  @Override
  public String createDestination() {
    String topic = "persistent://" + namespace + "/" + BrokerFixture.topic("contract");
    node.rest().createTopic(topic);
    return topic;
  }

  @Override
  public Publisher<byte[]> publisher(String topic) {
    return publishing.publisher(topic).configureProducer(p -> p.enableBatching(false)).open();
  }

  @Override
  public long unacknowledged(String topic) {
    return node.rest().topicStats(topic).number("subscriptions", SUBSCRIPTION, "msgBacklog");
  }

  @Override
  public List<String> stored(String topic) throws IOException {
    return read(topic, message -> new String(message.getData(), StandardCharsets.UTF_8));
  }

  @Override
  public List<DeadLetter> deadLetters(String topic) throws IOException {
    return read(topic, PulsarUnderTest::letter);
  }

  private <T> List<T> read(
      String topic, Function<org.apache.pulsar.client.api.Message<byte[]>, T> convert)
      throws IOException {
    List<T> all = new ArrayList<>();
    try (Reader<byte[]> reader =
        BrokerFixture.pulsarClient(node)
            .newReader()
            .topic(topic)
            .startMessageId(MessageId.earliest)
            .create()) {
      while (reader.hasMessageAvailable()) {
        all.add(convert.apply(reader.readNext()));
      }
    }
    return all;
  }

  private static DeadLetter letter(org.apache.pulsar.client.api.Message<byte[]> message) {
    Map<String, String> properties = message.getProperties();
    return new DeadLetter(
        MessageMapper.fromPulsar(message, message.getData()),
        Integer.parseInt(properties.getOrDefault("x-floatvalve-attempts", "0")),
        properties.getOrDefault("x-floatvalve-reason", ""),
        Instant.parse(properties.getOrDefault("x-floatvalve-failed-at", "")));
  }

  @Override
  public boolean countsConsumers() {
    return false;
  }

  @Override
  public boolean refillsAtHalf() {
    return true;
  }

  @Override
  public boolean resendsByItself() {
    return true;
  }

  @Override
  public Message invalid() {
    return Message.builder(new byte[1]).expiration(Duration.ofSeconds(1)).build();
  }

  @Override
  public int maxMessageBytes() {
    return 5 << 20;
  }

  @Override
  public void kill() {
    node.kill();
  }

  @Override
  public void restart() {
    node.restart();
  }

  @Override
  public void close() {
    publishing.close(Duration.ZERO);
  }
}
