package io.floatvalve.spring;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.Outages;
import io.floatvalve.rabbitmq.RabbitConsumerBuilder;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.util.unit.DataSize;

/**
 * The properties {@code floatvalve.consumers.NAME.*}. Null and false keep what the code has set.
 *
 * <p>Spring Boot's metadata file can only name the type of a map's values, so the descriptions for
 * IDEs are here.
 *
 * @param subscription Name of the subscription. Pulsar needs one.
 * @param concurrency How many handlers run at the same time. The default is 16.
 * @param prefetch Fixed limit on unacknowledged messages. By default, it adapts to the handlers.
 * @param memoryLimit Limit for the payloads that wait for a handler. The default is 32MB.
 * @param ordered Whether all messages are handled one after the other.
 * @param orderedByKey Whether messages with the same key are handled one after the other.
 * @param retryDelays Delays before the retries of a message. The last one repeats. The default is
 *     1s,10s,1m,5m.
 * @param maxAttempts Attempts before a message is dead-lettered or discarded. The default is 5.
 * @param deadLetter Queue or topic for messages that keep failing.
 * @param deadLetterExchange Exchange of RabbitMQ for messages that keep failing. It needs
 *     dead-letter-routing-key.
 * @param deadLetterRoutingKey Routing key for dead-letter-exchange. It may be empty.
 * @param discardFailed Whether messages that keep failing are dropped.
 * @param outages Kinds of outages that the consumer waits out without using attempts: database,
 *     network, or both. They are added to back-off-on and to those of the code.
 * @param backOffOn Exception classes that mean an outage, which the consumer waits out without
 *     using attempts. They are added to those of the code.
 * @param noRetryOn Exception classes after which a message is given up at once. They are added to
 *     those of the code.
 * @param handlerTimeout Time after which a handler is interrupted, and its attempt fails. By
 *     default, there is no limit.
 * @param rateLimit Limits for the rate at which messages are handled. By default, there are none.
 */
record ConsumerProperties(
    @Nullable String subscription,
    @Nullable Integer concurrency,
    @Nullable Integer prefetch,
    @Nullable DataSize memoryLimit,
    boolean ordered,
    boolean orderedByKey,
    @Nullable List<Duration> retryDelays,
    @Nullable Integer maxAttempts,
    @Nullable String deadLetter,
    @Nullable String deadLetterExchange,
    @Nullable String deadLetterRoutingKey,
    boolean discardFailed,
    @Nullable List<String> outages,
    @Nullable List<Class<?>> backOffOn,
    @Nullable List<Class<?>> noRetryOn,
    @Nullable Duration handlerTimeout,
    @Nullable RateProperties rateLimit) {

  void applyTo(ConsumerBuilder<?> builder) {
    Optional.ofNullable(subscription).ifPresent(builder::subscription);
    Optional.ofNullable(concurrency).ifPresent(builder::concurrency);
    Optional.ofNullable(prefetch).ifPresent(builder::prefetch);
    Optional.ofNullable(memoryLimit).map(DataSize::toBytes).ifPresent(builder::memoryLimit);
    Optional.ofNullable(rateLimit).map(RateProperties::limits).ifPresent(builder::rateLimit);
    if (ordered) {
      builder.ordered();
    }
    if (orderedByKey) {
      builder.orderedBy(Message::key);
    }
    applyFailureHandling(builder);
  }

  private void applyFailureHandling(ConsumerBuilder<?> builder) {
    Optional.ofNullable(maxAttempts).ifPresent(builder::maxAttempts);
    Optional.ofNullable(deadLetter).ifPresent(builder::deadLetter);
    Optional.ofNullable(handlerTimeout).ifPresent(builder::handlerTimeout);
    Optional.ofNullable(outages)
        .ifPresent(all -> all.forEach(each -> builder.backOffOn(outage(each))));
    Optional.ofNullable(backOffOn).ifPresent(all -> all.forEach(each -> builder.backOffOn(each)));
    Optional.ofNullable(noRetryOn).ifPresent(all -> all.forEach(each -> builder.noRetryOn(each)));
    if (retryDelays != null) {
      builder.retryDelays(retryDelays.toArray(Duration[]::new));
    }
    if (discardFailed) {
      builder.discardFailed();
    }
    if (deadLetterExchange != null || deadLetterRoutingKey != null) {
      applyDeadLetterExchange(builder);
    }
  }

  private static Predicate<Throwable> outage(String name) {
    return switch (name) {
      case "database" -> Outages.database();
      case "network" -> Outages.network();
      default ->
          throw new IllegalArgumentException(
              "outages must be database, network or both, not '" + name + "'");
    };
  }

  private void applyDeadLetterExchange(ConsumerBuilder<?> builder) {
    if (deadLetterExchange == null || deadLetterRoutingKey == null || deadLetter != null) {
      throw new IllegalArgumentException(
          "set dead-letter, or both dead-letter-exchange and dead-letter-routing-key");
    }
    // Each of these modules can be missing from the class path.
    switch (builder.getClass().getPackageName()) {
      case "io.floatvalve.rabbitmq" ->
          ((RabbitConsumerBuilder<?>) builder)
              .deadLetterExchange(deadLetterExchange, deadLetterRoutingKey);
      case "io.floatvalve.test" ->
          builder.deadLetter(
              deadLetterExchange.isEmpty() ? deadLetterRoutingKey : deadLetterExchange);
      default -> throw new IllegalArgumentException("dead-letter-exchange needs RabbitMQ");
    }
  }
}
