package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.rabbitmq.internal.message.MessageMapper;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Lets the contract tests run on RabbitMQ, with durable queues of one type. */
final class RabbitUnderTest implements BrokerUnderTest {
  private static final AtomicLong NAMES = new AtomicLong();

  private final RabbitNode node;
  private final String type;
  private @Nullable Messaging publishing;

  RabbitUnderTest(RabbitNode node) {
    this(node, "classic");
  }

  RabbitUnderTest(RabbitNode node, String type) {
    this.node = node;
    this.type = type;
  }

  /** Commands on a new channel of RabbitMQ's client. */
  interface ChannelCommands<T> {
    T run(Channel channel) throws IOException;
  }

  <T> T withChannel(ChannelCommands<T> commands) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);
    try (Connection connection = factory.newConnection("contract")) {
      return commands.run(connection.createChannel());
    }
  }

  @Override
  public FaultProxy openProxy() throws IOException {
    return node.openProxy();
  }

  @Override
  public Messaging connect(FaultProxy proxy, Timeouts timeouts, List<Consumer<Event>> listeners) {
    RabbitMessaging.Builder builder =
        new MessagingBuilder()
            .timeouts(timeouts)
            .uri(node.uri().replace(":" + node.port(), ":" + proxy.port()))
            .connectionFactory(factory -> factory.setRequestedHeartbeat(5));
    listeners.forEach(builder::onEvent);
    return builder.build();
  }

  @Override
  public Publisher<byte[]> publisher(String queue) {
    return publishing().publisher(queue).open();
  }

  private synchronized Messaging publishing() {
    if (publishing == null) {
      publishing = RabbitMessaging.create(node.uri());
    }
    return publishing;
  }

  @Override
  public String createDestination() throws Exception {
    String queue = "contract-" + ProcessHandle.current().pid() + "-" + NAMES.incrementAndGet();
    Map<String, Object> arguments =
        type.equals("quorum") && node.isAtLeast("4.0")
            ? Map.of("x-queue-type", type, "x-delivery-limit", -1)
            : Map.of("x-queue-type", type);
    withChannel(channel -> channel.queueDeclare(queue, true, false, false, arguments));
    return queue;
  }

  @Override
  public List<String> stored(String queue) throws Exception {
    return new PlainClient(node).stored(queue);
  }

  @Override
  public boolean resendsByItself() {
    return false;
  }

  @Override
  public Message invalid() {
    return Message.builder(new byte[1]).messageId("i".repeat(256)).build();
  }

  @Override
  public long unacknowledged(String queue) throws Exception {
    return withChannel(channel -> channel.messageCount(queue));
  }

  @Override
  public List<DeadLetter> deadLetters(String queue) throws Exception {
    return withChannel(channel -> letters(channel, queue));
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
    published.keySet().removeAll(StoredHeaders.EXPLANATIONS);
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
  public boolean waitsForTheFirstCall() {
    return type.equals("quorum");
  }

  @Override
  public boolean raisesOrderedPrefetch() {
    return !type.equals("quorum") || node.isAtLeast("4.2");
  }

  @Override
  public int maxMessageBytes() {
    return 16 << 20;
  }

  @Override
  public void kill() {
    node.syncDeclarations(); // otherwise, a queue that was just declared can be lost
    node.kill();
  }

  @Override
  public void restart() {
    node.restart();
  }

  @Override
  public synchronized void close() {
    if (publishing != null) {
      publishing.close();
    }
  }
}
