package io.floatvalve.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.contract.BrokerUnderTest;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** Runs the contract tests on queues in memory, without a network. */
final class MemoryUnderTest implements BrokerUnderTest {
  private static final AtomicInteger QUEUES = new AtomicInteger();

  /** Stays open when a {@code Messaging} is closed, as a real broker does. */
  private final MemoryBroker broker;

  private final Messaging publishing;

  MemoryUnderTest() {
    this(
        new MemoryBroker() {
          @Override
          public void close(Duration timeout) {}
        });
  }

  private MemoryUnderTest(MemoryBroker broker) {
    this.broker = broker;
    this.publishing = connect(MessagingSettings.DEFAULTS);
  }

  static MemoryUnderTest withExchanges() {
    return new MemoryUnderTest(
        new MemoryRabbitBroker() {
          @Override
          public void close(Duration timeout) {}
        });
  }

  @Override
  public FaultProxy openProxy() throws IOException {
    return FaultProxy.to("127.0.0.1", 1);
  }

  @Override
  public Messaging connect(FaultProxy proxy, Timeouts timeouts, List<Consumer<Event>> listeners) {
    MessagingSettings settings = MessagingSettings.DEFAULTS.withTimeouts(timeouts);
    for (Consumer<Event> each : listeners) {
      settings = settings.plusListener(each);
    }
    return connect(settings);
  }

  private Messaging connect(MessagingSettings settings) {
    return broker instanceof MemoryRabbitBroker rabbit
        ? new MemoryRabbitMessaging(rabbit, settings)
        : new MemoryMessaging(broker, settings);
  }

  @Override
  public String createDestination() {
    String queue = "queue-" + QUEUES.incrementAndGet();
    publishing.declare(queue);
    return queue;
  }

  @Override
  public List<String> stored(String queue) {
    return broker.messages(queue).stream()
        .map(message -> new String(message.payload(), UTF_8))
        .toList();
  }

  @Override
  public Publisher<byte[]> publisher(String queue) {
    return publishing.publisher(queue).open();
  }

  @Override
  public long unacknowledged(String queue) {
    return stored(queue).size();
  }

  @Override
  public List<DeadLetter> deadLetters(String queue) {
    return broker.messages(queue).stream().map(MemoryUnderTest::letter).toList();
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
  public boolean resendsByItself() {
    return false;
  }

  @Override
  public Message invalid() {
    return Message.builder(new byte[1]).key("half of a pair: \uD83D").build();
  }

  @Override
  public int maxMessageBytes() {
    return 16 << 20;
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
  }
}
