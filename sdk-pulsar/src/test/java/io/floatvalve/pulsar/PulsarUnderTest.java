package io.floatvalve.pulsar;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.contract.PublisherBrokerUnderTest;
import java.time.Duration;
import java.util.List;

/** Lets the contract tests run on Pulsar, with topics that drop duplicates. */
final class PulsarUnderTest implements PublisherBrokerUnderTest {
  private final PulsarNode node;

  PulsarUnderTest(PulsarNode node) {
    this.node = node;
  }

  @Override
  public FaultProxy openProxy() {
    return node.openProxy();
  }

  @Override
  public Broker connect(FaultProxy proxy) {
    return new PulsarBroker(BrokerFixture.through(proxy));
  }

  @Override
  public Address newDestination() {
    String topic = PublisherIncidentsTest.deduplicatingTopic(node, "contract");
    node.rest().createTopic(topic);
    return Address.topic(topic);
  }

  @Override
  public List<String> stored(Address destination) throws Exception {
    return PublisherIncidentsTest.stored(node, destination.name());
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
  public void kill() {
    node.kill();
  }

  @Override
  public void restart() {
    node.restart();
  }
}
