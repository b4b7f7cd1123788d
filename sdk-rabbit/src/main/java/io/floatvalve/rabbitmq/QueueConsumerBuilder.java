package io.floatvalve.rabbitmq;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.consume.AbstractConsumerBuilder;
import io.floatvalve.internal.consume.Consumers;
import io.floatvalve.internal.spi.Address;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The settings of a consumer on RabbitMQ. */
final class QueueConsumerBuilder<T> extends AbstractConsumerBuilder<T, RabbitConsumerBuilder<T>>
    implements RabbitConsumerBuilder<T> {
  private RabbitConsumerSettings settings;

  QueueConsumerBuilder(
      Consumers side,
      Address queue,
      Codec<T> codec,
      @Nullable Interceptor interceptor,
      @Nullable RabbitQueue declared) {
    super(side, queue, codec, interceptor);
    this.settings = RabbitConsumerSettings.defaults().withQueue(declared);
  }

  @Override
  protected Object nativeSettings() {
    return settings;
  }

  @Override
  public RabbitConsumerBuilder<T> deadLetterExchange(String exchange, String routingKey) {
    return deadLetterTo(DefaultRabbitMessaging.exchange(exchange, routingKey));
  }

  @Override
  public RabbitConsumerBuilder<T> deadLetter(String queue) {
    return deadLetterTo(DefaultRabbitMessaging.queue(queue));
  }

  @Override
  public RabbitConsumerBuilder<T> declareRetryQueues(boolean declare) {
    settings = settings.withRetryQueues(declare);
    return this;
  }

  @Override
  public RabbitConsumerBuilder<T> consumerPriority(int priority) {
    settings = settings.withPriority(priority);
    return this;
  }

  @Override
  public RabbitConsumerBuilder<T> exclusive() {
    settings = settings.withExclusive(true);
    return this;
  }

  @Override
  public RabbitConsumerBuilder<T> streamOffset(String position) {
    settings =
        settings.withStreamOffset(StreamOffset.named(Objects.requireNonNull(position, "position")));
    return this;
  }

  @Override
  public RabbitConsumerBuilder<T> streamOffset(long offset) {
    settings = settings.withStreamOffset(StreamOffset.at(offset));
    return this;
  }

  @Override
  public RabbitConsumerBuilder<T> streamOffset(Instant time) {
    settings = settings.withStreamOffset(StreamOffset.since(Objects.requireNonNull(time, "time")));
    return this;
  }
}
