package io.floatvalve.rabbitmq;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.RateLimit;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Settings of a consumer on RabbitMQ. */
public interface RabbitConsumerBuilder<T> extends ConsumerBuilder<T> {
  /**
   * Sets the exchange for messages that failed {@code maxAttempts} times. Use this method instead
   * of {@code deadLetter}, which sets a queue.
   */
  RabbitConsumerBuilder<T> deadLetterExchange(String exchange, String routingKey);

  /**
   * Like {@link #deadLetterExchange(String, String)}, but each message keeps the routing key with
   * which it was published, as with a queue that has no {@code x-dead-letter-routing-key}.
   */
  default RabbitConsumerBuilder<T> deadLetterExchange(String exchange) {
    throw new UnsupportedOperationException("deadLetterExchange");
  }

  /**
   * Sets where failed messages wait for the next attempt. If true, they wait in the queue {@code
   * <source>.retry}, which is created if it does not exist. If false, they stay unacknowledged in
   * this process. Default: true.
   */
  RabbitConsumerBuilder<T> declareRetryQueues(boolean declare);

  /**
   * Sets the name of the retry queue. Default: {@code <source>.retry}. The consumer handles every
   * message in this queue, so nothing else may use it, not even the consumer of another queue.
   * {@code start} throws if the consumer is ordered or has {@code declareRetryQueues(false)}.
   */
  default RabbitConsumerBuilder<T> retryQueue(String queue) {
    throw new UnsupportedOperationException("this builder does not support retryQueue");
  }

  /**
   * Sets the priority of this consumer. The broker sends messages to consumers with a higher
   * priority first. Default: 0.
   */
  RabbitConsumerBuilder<T> consumerPriority(int priority);

  /**
   * Allows no other consumer of the queue. To change the prefetch, Floatvalve subscribes again when
   * all received messages are handled; another consumer may take over then. Only classic queues
   * support this; {@code start} throws for a quorum queue. Declare a quorum queue with the argument
   * {@code x-single-active-consumer} instead.
   */
  RabbitConsumerBuilder<T> exclusive();

  /**
   * Sets where to begin in a stream: {@code first} for the oldest message, {@code last} for the
   * messages that were stored last, or {@code next} for new messages only.
   */
  RabbitConsumerBuilder<T> streamOffset(String position);

  /** Begins in a stream at the message with this offset. */
  RabbitConsumerBuilder<T> streamOffset(long offset);

  /**
   * Begins in a stream at the first message that was published at this time or later. The consumer
   * may also receive some earlier messages.
   */
  RabbitConsumerBuilder<T> streamOffset(Instant time);

  /**
   * Like {@link #start}, and sends what the handler returns to the queue or {@code
   * exchange/routingKey} in the {@code replyTo} of the request, if it has one. The request is
   * acknowledged when the broker has confirmed or returned the reply, or if the reply can never be
   * sent. Until then, the reply is sent again, but the handler does not run again.
   */
  default <R> MessageConsumer startReplying(Codec<R> replyCodec, ReplyHandler<T, R> handler) {
    throw new UnsupportedOperationException("startReplying");
  }

  @Override
  RabbitConsumerBuilder<T> name(String name);

  @Override
  RabbitConsumerBuilder<T> subscription(String subscription);

  @Override
  RabbitConsumerBuilder<T> concurrency(int handlers);

  @Override
  RabbitConsumerBuilder<T> prefetch(int messages);

  @Override
  RabbitConsumerBuilder<T> memoryLimit(long bytes);

  @Override
  RabbitConsumerBuilder<T> ordered();

  @Override
  RabbitConsumerBuilder<T> orderedBy(Function<Message, @Nullable String> key);

  @Override
  RabbitConsumerBuilder<T> retryDelays(Duration... delays);

  @Override
  RabbitConsumerBuilder<T> maxAttempts(int attempts);

  @Override
  default RabbitConsumerBuilder<T> handlerTimeout(Duration timeout) {
    throw new UnsupportedOperationException("handlerTimeout");
  }

  @Override
  default RabbitConsumerBuilder<T> backOffOn(Class<?>... exceptions) {
    throw new UnsupportedOperationException("backOffOn");
  }

  @Override
  default RabbitConsumerBuilder<T> backOffOn(Predicate<Throwable> test) {
    throw new UnsupportedOperationException("backOffOn");
  }

  @Override
  default RabbitConsumerBuilder<T> noRetryOn(Class<?>... exceptions) {
    throw new UnsupportedOperationException("noRetryOn");
  }

  @Override
  default RabbitConsumerBuilder<T> noRetryOn(Predicate<Throwable> test) {
    throw new UnsupportedOperationException("noRetryOn");
  }

  @Override
  RabbitConsumerBuilder<T> deadLetter(String destination);

  @Override
  RabbitConsumerBuilder<T> discardFailed();

  @Override
  RabbitConsumerBuilder<T> rateLimit(RateLimit... limits);

  @Override
  RabbitConsumerBuilder<T> executor(Executor executor);
}
