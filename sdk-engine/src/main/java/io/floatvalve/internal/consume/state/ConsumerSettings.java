package io.floatvalve.internal.consume.state;

import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.consume.failure.ExceptionRules;
import io.floatvalve.internal.memory.MemoryLimit;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The immutable settings of one consumer, which all parts of the engine read. {@code
 * AbstractConsumerBuilder} has checked them and filled in the defaults.
 *
 * @param addresses the queue or topic; only Pulsar supports several, or a pattern
 * @param group the name of the Pulsar subscription
 * @param keyOf the function of {@code orderedBy}
 * @param pulls whether the application polls the messages, so that there is no handler
 * @param concurrency how many calls of the handler may run at once. For a pull consumer, how many
 *     polled messages may be unacknowledged
 * @param batchSize the most messages in one call of the handler
 * @param batchWait how long the first message of a batch waits for others
 * @param prefetch the fixed limit on unacknowledged messages; 0 if the prefetch is adaptive
 * @param maxPrefetch how many messages that could start may wait for a free handler
 * @param memoryLimit the limit on the bytes of the waiting messages. It applies separately to the
 *     messages in handlers
 * @param executor runs the handlers; null for Floatvalve's own threads
 * @param maxAttempts the number of attempts after which a message is dead-lettered or discarded
 * @param addsDeadLetters whether the consumer has no last attempt of its own, but stores copies of
 *     what the broker would delete. {@code maxAttempts} then applies only where {@link
 *     InboundDelivery#hasLastAttempt} says so
 * @param nativeSettings the adapter's own settings
 * @param restarts whether an equal consumer may follow, as when a listener stops and starts
 */
public record ConsumerSettings(
    String name,
    List<Address> addresses,
    @Nullable String group,
    Ordering ordering,
    @Nullable Function<Message, @Nullable String> keyOf,
    boolean pulls,
    int concurrency,
    int batchSize,
    Duration batchWait,
    int prefetch,
    int maxPrefetch,
    MemoryLimit memoryLimit,
    @Nullable Executor executor,
    int maxAttempts,
    List<Duration> retryDelays,
    ExceptionRules exceptions,
    @Nullable Duration handlerTimeout,
    @Nullable Address deadLetter,
    boolean addsDeadLetters,
    List<RateLimit> rateLimits,
    Timeouts timeouts,
    @Nullable Object nativeSettings,
    HandlerTraits handler,
    boolean restarts) {
  private static final int MAX_IN_BATCHES = 10_000;

  /** Returns the name of this consumer in events and exceptions. */
  public String displayName() {
    return "consumer '" + name + "'";
  }

  public boolean hasLastAttempt() {
    return deadLetter != null || (!addsDeadLetters && maxAttempts < Integer.MAX_VALUE);
  }

  /** Returns how many messages keep all handlers busy. */
  public int maxInHandlers() {
    return Math.min(concurrency * batchSize, prefetch == 0 ? MAX_IN_BATCHES : prefetch);
  }

  /** Returns the delay between a failed attempt and the next one. Attempts are numbered from 1. */
  public Duration delayAfter(int attempt) {
    return retryDelays.get(Math.min(attempt, retryDelays.size()) - 1);
  }
}
