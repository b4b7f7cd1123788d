package io.floatvalve.test;

import com.rabbitmq.client.AMQP;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.rabbitmq.internal.publish.PublishChannel;
import io.floatvalve.rabbitmq.internal.publish.Routing;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Publishes to an exchange in memory. Each message is routed and confirmed at once. */
final class ExchangePublisher implements PublishLink {
  private final MemoryRabbitBroker broker;
  private final String exchange;
  private final Routing routing;
  private final Listener listener;

  ExchangePublisher(
      MemoryRabbitBroker broker, String exchange, Routing routing, Listener listener) {
    this.broker = broker;
    this.exchange = exchange;
    this.routing = routing;
    this.listener = listener;
  }

  @Override
  public @Nullable String refusal(Message message) {
    return PublishChannel.refusal(message, PublishChannel.FRAME_MAX);
  }

  @Override
  public boolean sendsImmediately() {
    return true;
  }

  /** Throws where RabbitMQ closes the channel, so that the engine opens another one. */
  @Override
  public void send(long sequence, Message message) {
    String key = routing.key(message);
    if (!broker.publish(exchange, key, message) && routing.isMandatory(message)) {
      listener.returned(sequence, AMQP.NO_ROUTE, "NO_ROUTE", exchange, key);
    }
    listener.confirmed(sequence, false, null);
  }

  @Override
  public void flush() {}

  @Override
  public void close(Duration timeout) {}

  @Override
  public void abort() {}
}
