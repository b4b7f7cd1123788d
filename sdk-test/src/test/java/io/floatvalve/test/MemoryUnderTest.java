package io.floatvalve.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.contract.ConsumerBrokerUnderTest;
import io.floatvalve.testkit.contract.PublisherBrokerUnderTest;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

/** Runs the contract tests on queues in memory, without a network. */
final class MemoryUnderTest implements PublisherBrokerUnderTest, ConsumerBrokerUnderTest {
  private static final AtomicInteger QUEUES = new AtomicInteger();

  private final MemoryBroker broker = new MemoryBroker();
  private final Engine publishing = Engine.forTests(connect());

  @Override
  public FaultProxy openProxy() throws IOException {
    return FaultProxy.to("127.0.0.1", 1);
  }

  @Override
  public Broker connect(FaultProxy proxy) {
    return connect();
  }

  private Broker connect() {
    return new SharedBroker(broker);
  }

  /** Keeps the broker open when an engine is closed, so that the queues still exist. */
  private record SharedBroker(MemoryBroker broker) implements Broker {
    @Override
    public String describe() {
      return broker.describe();
    }

    @Override
    public PublishLink openPublish(PublishRequest request, PublishLink.Listener listener) {
      return broker.openPublish(request, listener);
    }

    @Override
    public ReceiveLink openReceive(ReceiveRequest request, ReceiveLink.Listener listener) {
      return broker.openReceive(request, listener);
    }

    @Override
    public void close(Duration timeout) {}
  }

  @Override
  public Address newDestination() {
    return Address.queue("queue-" + QUEUES.incrementAndGet());
  }

  @Override
  public List<String> stored(Address queue) {
    return broker.messages(queue.name()).stream()
        .map(message -> new String(message.payload(), UTF_8))
        .toList();
  }

  @Override
  public PublisherEngine publisher(Address queue) {
    return publishing.publisher(PublisherSettings.to(queue));
  }

  @Override
  public ConsumerSettings from(Address queue) {
    return ConsumerSettings.from(queue);
  }

  @Override
  public long unacknowledged(Address queue) {
    return stored(queue).size();
  }

  @Override
  public List<DeadLetter> deadLetters(Address queue) {
    return broker.messages(queue.name()).stream().map(MemoryUnderTest::letter).toList();
  }

  private static DeadLetter letter(Message message) {
    Map<String, Object> headers = message.headers();
    return new DeadLetter(
        message,
        (int) headers.get("x-floatvalve-attempts"),
        (String) headers.get("x-floatvalve-reason"),
        (Instant) headers.get("x-floatvalve-failed-at"));
  }

  @Override
  public int largestAckBatch() {
    return 0;
  }

  @Override
  public boolean resendsByItself() {
    return false;
  }

  @Override
  public Message invalid() {
    return Message.builder(new byte[1]).key("half of a pair: \uD83D").build();
  }

  @Override
  public void kill() {
    throw new UnsupportedOperationException("queues in memory have no broker process");
  }

  @Override
  public void restart() {
    throw new UnsupportedOperationException("queues in memory have no broker process");
  }

  @Override
  public void close() {
    publishing.close();
    broker.close(Duration.ZERO);
  }
}
