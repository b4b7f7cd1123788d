package io.floatvalve.internal.consume;

import static io.floatvalve.internal.util.Bounds.within;

import io.floatvalve.BatchHandler;
import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Builds consumers. This class has the settings that all brokers support. Each adapter has a
 * subclass with additional settings.
 *
 * @param <B> the adapter's builder interface, which the methods return
 */
public abstract class AbstractConsumerBuilder<T, B extends ConsumerBuilder<T>>
    implements ConsumerBuilder<T> {
  private static final int DEFAULT_ATTEMPTS = 5;

  private final Consumers consumers;
  private final Address address;
  private final Codec<T> codec;
  private final @Nullable Interceptor interceptor;
  private ConsumerSettings settings;
  private boolean ordered;
  private boolean discardFailed;
  private int maxAttempts; // 0 if not set
  private int prefetch; // 0 if not set

  /**
   * Creates a builder with the default settings.
   *
   * @param interceptor called for each message, or null
   */
  protected AbstractConsumerBuilder(
      Consumers consumers, Address address, Codec<T> codec, @Nullable Interceptor interceptor) {
    this.consumers = consumers;
    this.address = address;
    this.codec = Objects.requireNonNull(codec, "codec");
    this.interceptor = interceptor;
    Timeouts timeouts = consumers.timeouts();
    this.settings =
        ConsumerSettings.from(address)
            .withOpenTimeout(timeouts.open())
            .withCloseTimeout(timeouts.consumerClose())
            .withHandlerWarning(timeouts.handlerWarning())
            .withStallWarning(timeouts.stallWarning());
  }

  /** Returns the broker-specific settings, or null. */
  protected @Nullable Object nativeSettings() {
    return null;
  }

  /** Sets the maximum of the adaptive prefetch, in messages. Default: 1,000. */
  protected final void maxAdaptivePrefetch(int messages) {
    PrefetchPolicy policy = settings.prefetchPolicy();
    settings = settings.withPrefetchPolicy(policy.withBounds(policy.min(), messages));
  }

  /** Sets the destination of dead letters, such as an exchange. */
  protected final B deadLetterTo(Address destination) {
    settings = settings.withDeadLetter(Objects.requireNonNull(destination, "destination"));
    return self();
  }

  @SuppressWarnings("unchecked") // B is the interface that the adapter's builder implements
  private B self() {
    return (B) this;
  }

  @Override
  public B name(String name) {
    settings = settings.withName(Objects.requireNonNull(name, "name"));
    return self();
  }

  @Override
  public B subscription(String subscription) {
    settings = settings.withGroup(Objects.requireNonNull(subscription, "subscription"));
    return self();
  }

  @Override
  public B concurrency(int handlers) {
    settings = settings.withConcurrency(within("concurrency", handlers, 1, 10_000));
    return self();
  }

  @Override
  public B prefetch(int messages) {
    prefetch = within("prefetch", messages, 1, 65_535);
    return self();
  }

  @Override
  public B memoryLimit(long bytes) {
    settings =
        settings.withPrefetchPolicy(
            settings.prefetchPolicy().withMaxBytes(within("memoryLimit", bytes, 1, 1L << 40)));
    return self();
  }

  @Override
  public B ordered() {
    ordered = true;
    settings = settings.withOrdering(Ordering.TOTAL);
    return self();
  }

  @Override
  public B orderedBy(Function<Message, @Nullable String> key) {
    Objects.requireNonNull(key, "key");
    settings =
        settings
            .withOrdering(Ordering.BY_KEY)
            .withKeyOf(message -> Objects.requireNonNullElse(key.apply(message), ""));
    return self();
  }

  @Override
  public B retryDelays(Duration... delays) {
    settings = settings.withRetryDelays(listOf("delays", delays));
    return self();
  }

  @Override
  public B deadLetter(String destination) {
    Objects.requireNonNull(destination, "destination");
    return deadLetterTo(
        address.kind() == Address.Kind.TOPIC
            ? Address.topic(destination)
            : Address.queue(destination));
  }

  @Override
  public B discardFailed() {
    discardFailed = true;
    return self();
  }

  @Override
  public B maxAttempts(int attempts) {
    maxAttempts = within("maxAttempts", attempts, 1, Integer.MAX_VALUE);
    return self();
  }

  @Override
  public B rateLimit(RateLimit... limits) {
    settings = settings.withRateLimits(listOf("limits", limits));
    return self();
  }

  @Override
  public B executor(Executor executor) {
    settings = settings.withExecutor(Objects.requireNonNull(executor, "executor"));
    return self();
  }

  private static <E> List<E> listOf(String name, E[] elements) {
    for (E each : Objects.requireNonNull(elements, name)) {
      Objects.requireNonNull(each, name);
    }
    return List.of(elements);
  }

  private ConsumerSettings validatedSettings() {
    if (ordered && settings.keyOf() != null) {
      throw new IllegalStateException(name() + ": set ordered() or orderedBy(...), not both");
    }
    boolean hasLastAttempt = settings.deadLetter() != null || discardFailed;
    if (settings.deadLetter() != null && discardFailed) {
      throw new IllegalStateException(name() + ": set a dead letter or discardFailed(), not both");
    }
    Address deadLetter = settings.deadLetter();
    if (deadLetter != null && deadLetter.equals(address)) {
      throw new IllegalStateException(name() + ": a queue cannot be its own dead letter");
    }
    if (maxAttempts != 0 && !hasLastAttempt) {
      throw new IllegalStateException(
          name()
              + ": maxAttempts needs deadLetter(...) or discardFailed(). Without them, a message is"
              + " retried until it succeeds");
    }
    ConsumerSettings validated =
        settings
            .withMaxAttempts(discardFailed && maxAttempts == 0 ? DEFAULT_ATTEMPTS : maxAttempts)
            .withNative(nativeSettings());
    return prefetch == 0 ? validated : validated.withPrefetch(prefetch);
  }

  private String name() {
    return "consumer '" + settings.name() + "'";
  }

  @Override
  public MessageConsumer start(MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    return start(
        validatedSettings(),
        delivery -> {
          handler.handle(delivery);
          return null;
        });
  }

  @Override
  public MessageConsumer startNonBlocking(
      Function<Delivery<T>, ? extends CompletionStage<?>> handler) {
    Objects.requireNonNull(handler, "handler");
    return start(
        validatedSettings(),
        delivery ->
            Objects.requireNonNull(handler.apply(delivery), "the handler must return a stage"));
  }

  @Override
  public MessageConsumer startBatch(int maxMessages, Duration maxWait, BatchHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    within("maxMessages", maxMessages, 1, 10_000);
    within("maxWait", maxWait, Duration.ZERO, Duration.ofHours(1));
    ConsumerSettings validated = validatedSettings();
    if (validated.ordering() == Ordering.TOTAL) {
      throw new IllegalStateException(
          name() + ": ordered() handles one message at a time. For batches, use orderedBy(...)");
    }
    int size = prefetch == 0 ? maxMessages : Math.min(maxMessages, prefetch);
    Executor executor = validated.executor();
    Batches<T> batches =
        new Batches<>(
            size,
            maxWait,
            handler,
            validated.concurrency(),
            executor == null ? consumers.handlerThreads() : executor,
            consumers.timer());
    return start(validated.withBatches(size), batches::add);
  }

  /**
   * Handles a decoded message. An asynchronous handler returns a stage that completes when the
   * message was handled. Other handlers return null.
   */
  private interface TypedHandler<T> {
    @Nullable CompletionStage<?> handle(Delivery<T> delivery) throws Exception;
  }

  private MessageConsumer start(ConsumerSettings validated, TypedHandler<T> handler) {
    Interceptor around = interceptor;
    String source = address.name();
    return new RunningConsumer(
        consumers.start(
            validated,
            received -> {
              Delivery<T> delivery = decodeDelivery(received);
              if (delivery == null) {
                return null;
              }
              if (around == null) {
                return handler.handle(delivery);
              }
              return around.handle(
                  source,
                  delivery,
                  () -> {
                    CompletionStage<?> stage = handler.handle(delivery);
                    return stage == null ? Dispatcher.DONE : stage;
                  });
            }));
  }

  /**
   * Decodes a message. An adapter can override this to decode the client library's message object.
   */
  protected T decode(Delivery<?> received) throws Exception {
    return codec.decode(received.message());
  }

  /**
   * Returns null if the message cannot be decoded. The message is then dead-lettered or retried.
   */
  @SuppressWarnings("unchecked") // the value comes from the codec
  private @Nullable Delivery<T> decodeDelivery(InboundDelivery received) {
    try {
      received.value = decode(received);
      return (Delivery<T>) (Delivery<?>) received;
    } catch (Throwable e) { // the code of the application can throw anything
      received.decide(Decision.unreadable(e));
      return null;
    }
  }

  @Override
  public PullConsumer<T> pull() {
    PullQueue queue = consumers.startPull(validatedSettings());
    return new RunningPullConsumer<>(queue.engine(), queue, this::decodeDelivery);
  }
}
