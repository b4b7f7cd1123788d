package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.broker;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveListener;
import io.floatvalve.rabbitmq.internal.subscription.RabbitConsumerSettings;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

/** Opens channels for consuming without the consumer engine, and records their events. */
final class SubscriptionFixture implements AutoCloseable, ReceiveListener {
  private static final AtomicLong GENERATIONS = new AtomicLong();

  final RabbitBroker broker;
  final List<String> events = new CopyOnWriteArrayList<>();

  SubscriptionFixture(RabbitNode node) {
    this(node.uri());
  }

  SubscriptionFixture(String uri) {
    broker = broker(Brokers.builder(uri));
  }

  ReceiveLink open(String queue, int handlers, long maxBytes, RabbitConsumerSettings settings) {
    return open(queue, handlers, maxBytes, settings, Ordering.NONE);
  }

  ReceiveLink open(
      String queue,
      int handlers,
      long maxBytes,
      RabbitConsumerSettings settings,
      Ordering ordering) {
    return broker
        .newReceiveSession()
        .open(
            new ReceiveRequest(
                List.of(Address.queue(queue)),
                null,
                ordering,
                handlers,
                4,
                10_000,
                maxBytes,
                maxBytes,
                () -> maxBytes,
                List.of(Duration.ofMillis(200)),
                null,
                GENERATIONS.incrementAndGet(),
                settings,
                Duration.ofSeconds(30)),
            this);
  }

  ReceiveLink open(String queue, int handlers) {
    return open(queue, handlers, 1L << 30, RabbitConsumerSettings.defaults());
  }

  @Override
  public void messageAvailable() {}

  @Override
  public void disconnected(String detail) {
    events.add("disconnected " + detail);
  }

  @Override
  public void reconnected() {
    events.add("reconnected");
  }

  @Override
  public void lost(boolean connection, boolean retryable, String detail) {
    events.add("lost " + detail);
  }

  @Override
  public void close() {
    broker.close(Duration.ofSeconds(10));
  }
}
