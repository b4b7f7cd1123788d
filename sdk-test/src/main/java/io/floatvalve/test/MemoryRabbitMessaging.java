package io.floatvalve.test;

import static io.floatvalve.rabbitmq.internal.publish.Addresses.exchange;
import static io.floatvalve.rabbitmq.internal.publish.Addresses.queue;

import io.floatvalve.Codec;
import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.rabbitmq.RabbitConsumerBuilder;
import io.floatvalve.rabbitmq.RabbitExchange;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.rabbitmq.Requester;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.publish.Routing;
import io.floatvalve.rabbitmq.internal.topology.Binding;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Publishers, consumers and declarations on a {@link MemoryRabbitBroker}. */
final class MemoryRabbitMessaging extends MemoryMessaging implements InMemoryRabbitMessaging {
  private final MemoryRabbitBroker broker;
  private final MemoryTopology topology;

  MemoryRabbitMessaging(MemoryRabbitBroker broker, MessagingSettings settings) {
    super(broker, settings);
    this.broker = broker;
    this.topology = broker.topology;
  }

  @Override
  public <T> PublisherBuilder<T> publisher(String queue, Codec<T> codec) {
    return publisher(queue(queue), false, codec);
  }

  @Override
  public PublisherBuilder<byte[]> publisherTo(Address destination) {
    return publisher(destination, false, Codec.bytes());
  }

  private <T> PublisherBuilder<T> publisher(Address address, boolean broadcast, Codec<T> codec) {
    return new AbstractPublisherBuilder<T, PublisherBuilder<T>>(
        publishers(), address, codec, outcomes) {
      @Override
      protected Object nativeSettings() {
        return new Routing(address, broadcast);
      }
    };
  }

  @Override
  public <T> PublisherBuilder<T> exchangePublisher(
      String exchange, String routingKey, Codec<T> codec) {
    return publisher(exchange(exchange, routingKey), false, codec);
  }

  @Override
  public <T> PublisherBuilder<T> broadcastPublisher(
      String exchange, String routingKey, Codec<T> codec) {
    return publisher(exchange(exchange, routingKey), true, codec);
  }

  @Override
  public <T, R> Requester.Builder<T, R> requester(
      String queue, Codec<T> codec, Codec<R> replyCodec) {
    return requesterTo(queue(queue), codec, replyCodec);
  }

  @Override
  public <T, R> Requester.Builder<T, R> exchangeRequester(
      String exchange, String routingKey, Codec<T> codec, Codec<R> replyCodec) {
    return requesterTo(exchange(exchange, routingKey), codec, replyCodec);
  }

  private <T, R> Requester.Builder<T, R> requesterTo(
      Address address, Codec<T> codec, Codec<R> replyCodec) {
    return RabbitInternals.requesterBuilder(
        broker.replyQueues, address, publisher(address, false, codec), replyCodec);
  }

  @Override
  public <T> RabbitConsumerBuilder<T> consumer(String queue, Codec<T> codec) {
    return RabbitInternals.consumerBuilder(this, consumers(), queue(queue), codec);
  }

  @Override
  public RabbitConsumerBuilder<byte[]> consumer(String queue) {
    return consumer(queue, Codec.bytes());
  }

  @Override
  public void declare(String queue) {
    topology.declareIfMissing(QueueDeclaration.durable(queue, "quorum"));
  }

  @Override
  public void declare(RabbitQueue queue) {
    topology.declare(RabbitInternals.declaration(queue));
  }

  @Override
  public void declare(RabbitExchange exchange) {
    topology.declare(RabbitInternals.declaration(exchange));
  }

  @Override
  public void declareExchange(String name, String type) {
    topology.declareIfMissing(RabbitInternals.declaration(RabbitExchange.of(name, type)));
  }

  @Override
  public void bind(String queue, String exchange, String routingKey, Map<String, ?> arguments) {
    topology.bind(Binding.of(queue, exchange, routingKey, arguments));
  }

  @Override
  public void unbind(String queue, String exchange, String routingKey, Map<String, ?> arguments) {
    topology.unbind(Binding.of(queue, exchange, routingKey, arguments));
  }

  @Override
  public void bindExchange(
      String destination, String source, String routingKey, Map<String, ?> arguments) {
    topology.bind(Binding.ofExchange(destination, source, routingKey, arguments));
  }

  @Override
  public void unbindExchange(
      String destination, String source, String routingKey, Map<String, ?> arguments) {
    topology.unbind(Binding.ofExchange(destination, source, routingKey, arguments));
  }

  @Override
  public void deleteQueue(String queue) {
    broker.deleteQueue(AmqpLimits.requireName("queue", queue));
  }

  @Override
  public void deleteExchange(String exchange) {
    topology.deleteExchange(AmqpLimits.requireName("exchange", exchange));
  }

  @Override
  public DeadLetters deadLetters(String queue) {
    return super.deadLetters(AmqpLimits.requireName("queue", queue));
  }

  @Override
  public long readyMessages(String queue) {
    return broker.ready(AmqpLimits.requireName("queue", queue)).stream()
        .filter(each -> each.attempts == 0)
        .count();
  }

  @Override
  public <T extends @Nullable Object> T withChannel(ChannelFunction<T> function) {
    Objects.requireNonNull(function, "function");
    throw new MessagingException(
        "withChannel cannot be used in memory, where no AMQP channel exists. Read a queue with"
            + " messages(name), or test this code on a broker",
        null);
  }
}
