package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.ConsumerBrokerUnderTest;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Lets the contract tests for consumers run on RabbitMQ, with durable queues of one type. */
final class ConsumerRabbitUnderTest implements ConsumerBrokerUnderTest {
  private static final AtomicLong NAMES = new AtomicLong();

  private final RabbitNode node;
  private final String type;
  private final RabbitUnderTest publisherSide;
  private final Engine publishing;

  ConsumerRabbitUnderTest(RabbitNode node, String type) {
    this.node = node;
    this.type = type;
    this.publisherSide = new RabbitUnderTest(node);
    this.publishing = Engine.forTests(RabbitBroker.connect(node.uri()));
  }

  @Override
  public FaultProxy openProxy() throws IOException {
    return publisherSide.openProxy();
  }

  @Override
  public Broker connect(FaultProxy proxy) {
    return publisherSide.connect(proxy);
  }

  @Override
  public Address newDestination() throws Exception {
    String queue =
        "consumed-" + ProcessHandle.current().pid() + "-" + type + "-" + NAMES.incrementAndGet();
    publisherSide.withChannel(
        channel -> channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", type)));
    return Address.queue(queue);
  }

  @Override
  public PublisherEngine publisher(Address destination) {
    return publishing.publisher(PublisherSettings.to(destination));
  }

  @Override
  public ConsumerSettings from(Address destination) {
    return ConsumerSettings.from(destination);
  }

  @Override
  public long unacknowledged(Address destination) throws Exception {
    return publisherSide.withChannel(channel -> channel.messageCount(destination.name()));
  }

  @Override
  public List<DeadLetter> deadLetters(Address destination) throws Exception {
    return publisherSide.withChannel(channel -> letters(channel, destination.name()));
  }

  private static List<DeadLetter> letters(Channel channel, String queue) throws IOException {
    List<DeadLetter> letters = new ArrayList<>();
    // The messages are not acknowledged, so they stay in the queue.
    GetResponse next = channel.basicGet(queue, false);
    while (next != null) {
      letters.add(letter(next.getProps(), next.getBody()));
      next = channel.basicGet(queue, false);
    }
    return letters;
  }

  private static DeadLetter letter(BasicProperties properties, byte[] body) {
    Map<String, Object> headers = properties.getHeaders();
    Map<String, Object> published = new HashMap<>(headers);
    published.keySet().removeAll(CopyProperties.EXPLANATIONS);
    return new DeadLetter(
        MessageMapper.toMessage(properties.builder().headers(published).build(), body),
        headers.get("x-floatvalve-attempts") instanceof Number attempts ? attempts.intValue() : 0,
        String.valueOf(headers.get("x-floatvalve-reason")),
        headers.get("x-floatvalve-failed-at") instanceof Date date
            ? date.toInstant()
            : Instant.parse(String.valueOf(headers.get("x-floatvalve-failed-at"))));
  }

  /**
   * Returns false for a quorum queue, because RabbitMQ 3.10 can change the order of its messages:
   * see docs/internals/rabbitmq.md.
   */
  @Override
  public boolean redeliversInOrder() {
    return !type.equals("quorum");
  }

  @Override
  public int largestAckBatch() {
    // With the low prefetch of the contract tests, at most 32 acknowledgements are sent together.
    return 32;
  }

  @Override
  public void kill() {
    publisherSide.kill();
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
