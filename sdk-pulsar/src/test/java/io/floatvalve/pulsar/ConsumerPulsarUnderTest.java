package io.floatvalve.pulsar;

import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.ConsumerBrokerUnderTest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Reader;

/** Lets the contract tests for consumers run on Pulsar, with topics that have no partitions. */
final class ConsumerPulsarUnderTest implements ConsumerBrokerUnderTest {
  private static final String GROUP = "s";

  private final PulsarNode node;
  // Shared by all tests, because closing a Pulsar client takes seconds.
  private final Engine publishing;

  ConsumerPulsarUnderTest(PulsarNode node) {
    this.node = node;
    this.publishing = Engine.forTests(new PulsarBroker(ClientSettings.at(node.serviceUrl())));
  }

  @Override
  public FaultProxy openProxy() {
    return node.openProxy();
  }

  @Override
  public Broker connect(FaultProxy proxy) {
    return new PulsarBroker(
        BrokerFixture.through(proxy, client -> client.keepAliveInterval(3, TimeUnit.SECONDS)));
  }

  @Override
  public Address newDestination() {
    return Address.topic(BrokerFixture.topic("contract"));
  }

  @Override
  public PublisherEngine publisher(Address destination) {
    return publishing.publisher(
        PublisherSettings.to(destination)
            .withOpenTimeout(Duration.ofSeconds(30))
            .withNative(new ProducerSettings(null, p -> p.enableBatching(false))));
  }

  @Override
  public ConsumerSettings from(Address destination) {
    return ConsumerSettings.from(destination)
        .withGroup(GROUP)
        .withOpenTimeout(Duration.ofSeconds(30))
        .withNative(SubscriptionSettings.defaults());
  }

  @Override
  public long unacknowledged(Address destination) throws Exception {
    return node.rest().topicStats(destination.name()).number("subscriptions", GROUP, "msgBacklog");
  }

  @Override
  public List<DeadLetter> deadLetters(Address destination) throws Exception {
    int count = 0;
    try (Reader<byte[]> reader =
        BrokerFixture.pulsarClient(node)
            .newReader()
            .topic(destination.name())
            .startMessageId(MessageId.earliest)
            .create()) {
      while (reader.hasMessageAvailable()) {
        var unused = reader.readNext();
        count++;
      }
    }
    List<DeadLetter> letters = new ArrayList<>();
    try (PullConsumer consumer =
        publishing.pullConsumer(
            from(destination)
                .withGroup("letters")
                .withOrdering(Ordering.NONE)
                .withMaxUnsettled(count + 1))) {
      while (letters.size() < count) {
        letters.add(letter(consumer.receive(BrokerFixture.TIMEOUT).orElseThrow()));
      }
    }
    return letters;
  }

  private static DeadLetter letter(Delivery delivery) {
    Message<?> received = delivery.unwrap(Message.class);
    Map<String, String> properties = received.getProperties();
    return new DeadLetter(
        delivery.message(),
        Integer.parseInt(properties.getOrDefault(CopySender.ATTEMPTS, "0")),
        properties.getOrDefault(CopySender.REASON, ""),
        Instant.parse(properties.getOrDefault(CopySender.FAILED_AT, "")));
  }

  @Override
  public int largestAckBatch() {
    return 0;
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
    publishing.close();
    node.close();
  }
}
