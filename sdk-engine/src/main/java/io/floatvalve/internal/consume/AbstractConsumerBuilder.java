package io.floatvalve.internal.consume;

import static io.floatvalve.internal.base.Bounds.within;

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
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.consume.container.Container;
import io.floatvalve.internal.consume.container.ContainerConsumer;
import io.floatvalve.internal.consume.container.ContainerDelivery;
import io.floatvalve.internal.consume.container.SwitchedDelivery;
import io.floatvalve.internal.consume.failure.ExceptionRules;
import io.floatvalve.internal.consume.handle.Decoder;
import io.floatvalve.internal.consume.handle.HandledDelivery;
import io.floatvalve.internal.consume.handle.HandlerChain;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.HandlerTraits;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.memory.MemoryLimit;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerEndpoint;
import io.floatvalve.internal.spi.BrokerKind;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.start.Setting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The base class of the consumer builders of all brokers. It collects the settings that all brokers
 * support, holds their defaults, and throws if they contradict each other. When the application
 * starts the consumer, this class first applies the overrides from the application's configuration.
 * It then passes the {@link ConsumerSettings} and the handler, wrapped in a {@link HandlerChain},
 * to {@link Consumers}.
 *
 * <p>Each adapter has a subclass with the settings that only its broker has.
 *
 * @param <B> the adapter's builder interface, which the methods return
 */
public abstract class AbstractConsumerBuilder<T, B extends ConsumerBuilder<T>>
    implements ConsumerBuilder<T> {
  private static final int DEFAULT_ATTEMPTS = 5;
  private static final Duration DEFAULT_MAX_OUTAGE = Duration.ofDays(1);

  /** An adaptive prefetch can be 7 at its lowest, and RabbitMQ's consumer timeout is 30 minutes. */
  private static final Duration MAX_ADAPTIVE_INTERVAL = Duration.ofMinutes(3);

  private static final int DEFAULT_PULLED = 100;
  private static final int MAX_DELAYS = 16;

  private final Consumers consumers;
  private final List<Address> addresses;
  private final Codec<T> codec;
  private final @Nullable Interceptor interceptor;
  private final List<Predicate<Throwable>> backOff = new ArrayList<>();
  private final List<Predicate<Throwable>> noRetry = new ArrayList<>();
  private final Set<Setting> chosen = EnumSet.noneOf(Setting.class);
  private String name;
  private @Nullable String subscription;
  private @Nullable Function<Message, @Nullable String> keyOf;
  private int concurrency = 16;
  private int maxAdaptivePrefetch = 1_000;
  private MemoryLimit memoryLimit = MemoryLimit.scaled(32L << 20, Runtime.getRuntime().maxMemory());
  private List<Duration> retryDelays =
      List.of(
          Duration.ofSeconds(1),
          Duration.ofSeconds(10),
          Duration.ofMinutes(1),
          Duration.ofMinutes(5));
  private @Nullable Address deadLetter;
  private List<RateLimit> rateLimits = List.of();
  private @Nullable Executor executor;
  private @Nullable Duration maxOutage;
  private @Nullable Duration handlerTimeout;
  private boolean hasOwnConcurrency; // false for a default of the application
  private boolean ordered;
  private boolean discardFailed;
  private boolean pulls;
  private boolean hasDefaultAttempts;
  private boolean restarts;
  private @Nullable Container container;
  private int maxAttempts; // 0 if not set
  private int prefetch; // 0 if not set

  /**
   * Creates a builder with the default settings.
   *
   * @param interceptor called for each message, or null
   */
  protected AbstractConsumerBuilder(
      Consumers consumers, Address address, Codec<T> codec, @Nullable Interceptor interceptor) {
    this(consumers, List.of(address), codec, interceptor);
  }

  /** Creates a builder for a consumer of one or more topics. */
  protected AbstractConsumerBuilder(
      Consumers consumers,
      List<Address> addresses,
      Codec<T> codec,
      @Nullable Interceptor interceptor) {
    if (addresses.isEmpty()) {
      throw new IllegalArgumentException("a consumer needs at least one topic");
    }
    this.consumers = consumers;
    this.addresses = addresses;
    this.codec = Objects.requireNonNull(codec, "codec");
    this.interceptor = interceptor;
    this.name = String.join(",", addresses.stream().map(Address::name).toList());
  }

  public final BrokerKind brokerKind() {
    return consumers.broker.kind();
  }

  /** Returns the broker-specific settings, or null. */
  protected @Nullable Object nativeSettings() {
    return null;
  }

  /** Sets the maximum of the adaptive prefetch, in messages. Default: 1,000. */
  protected final void maxAdaptivePrefetch(int messages) {
    maxAdaptivePrefetch = messages;
  }

  /** Sets the destination of dead letters, such as an exchange. */
  protected final B deadLetterTo(Address destination) {
    deadLetter = Objects.requireNonNull(destination, "destination");
    return chose(Setting.GIVING_UP);
  }

  @SuppressWarnings("unchecked") // B is the interface that the adapter's builder implements
  private B self() {
    return (B) this;
  }

  private B chose(Setting setting) {
    chosen.add(setting);
    return self();
  }

  @Override
  public B name(String name) {
    this.name = Objects.requireNonNull(name, "name");
    return self();
  }

  @Override
  public B subscription(String subscription) {
    if (Objects.requireNonNull(subscription, "subscription").isEmpty()) {
      throw new IllegalArgumentException("the name of the subscription must not be empty");
    }
    this.subscription = subscription;
    return chose(Setting.SUBSCRIPTION);
  }

  @Override
  public B concurrency(int handlers) {
    concurrency = within("concurrency", handlers, 1, 10_000);
    hasOwnConcurrency = true;
    return chose(Setting.CONCURRENCY);
  }

  @Override
  public B prefetch(int messages) {
    prefetch = within("prefetch", messages, 1, 65_535);
    return chose(Setting.PREFETCH);
  }

  @Override
  public B memoryLimit(long bytes) {
    memoryLimit = MemoryLimit.of(bytes);
    return chose(Setting.MEMORY_LIMIT);
  }

  @Override
  public B ordered() {
    ordered = true;
    return chose(Setting.ORDER);
  }

  @Override
  public B orderedBy(Function<Message, @Nullable String> key) {
    keyOf = Objects.requireNonNull(key, "key");
    return chose(Setting.ORDER);
  }

  @Override
  public B retryDelays(Duration... delays) {
    List<Duration> all = listOf("delays", delays);
    if (all.isEmpty() || all.size() > MAX_DELAYS) {
      throw new IllegalArgumentException(
          "retryDelays must contain 1 to " + MAX_DELAYS + " delays, but has " + all.size());
    }
    Duration before = Duration.ZERO;
    for (Duration each : all) {
      within("retryDelays", each, Duration.ZERO, Duration.ofDays(1));
      if (each.compareTo(before) < 0) {
        throw new IllegalArgumentException(
            "retryDelays must not get shorter, but %s follows %s"
                .formatted(TimeText.of(each), TimeText.of(before)));
      }
      before = each;
    }
    retryDelays = all;
    return chose(Setting.RETRY_DELAYS);
  }

  @Override
  public B deadLetter(String destination) {
    Objects.requireNonNull(destination, "destination");
    return deadLetterTo(
        addresses.get(0).kind() == Address.Kind.TOPIC
            ? Address.topic(destination)
            : Address.queue(destination));
  }

  @Override
  public B discardFailed() {
    discardFailed = true;
    return chose(Setting.GIVING_UP);
  }

  @Override
  public B maxAttempts(int attempts) {
    maxAttempts = within("maxAttempts", attempts, 1, Integer.MAX_VALUE);
    return chose(Setting.MAX_ATTEMPTS);
  }

  @Override
  public B backOffOn(Predicate<Throwable> test) {
    backOff.add(Objects.requireNonNull(test, "test"));
    return self();
  }

  @Override
  public B backOffOn(Class<?>... exceptions) {
    return backOffOn(isAnyOf(exceptions));
  }

  @Override
  public B maxOutage(Duration time) {
    maxOutage = within("maxOutage", time, Duration.ofMillis(1), Duration.ofDays(365));
    return chose(Setting.MAX_OUTAGE);
  }

  @Override
  public B noRetryOn(Predicate<Throwable> test) {
    noRetry.add(Objects.requireNonNull(test, "test"));
    return self();
  }

  @Override
  public B noRetryOn(Class<?>... exceptions) {
    return noRetryOn(isAnyOf(exceptions));
  }

  private static Predicate<Throwable> isAnyOf(Class<?>[] exceptions) {
    List<Class<?>> all = listOf("exceptions", exceptions);
    if (all.isEmpty() || !all.stream().allMatch(Throwable.class::isAssignableFrom)) {
      throw new IllegalArgumentException(
          "exceptions must be one or more classes of exceptions, was " + all);
    }
    return failure -> all.stream().anyMatch(each -> each.isInstance(failure));
  }

  @Override
  public B handlerTimeout(Duration timeout) {
    handlerTimeout = within("handlerTimeout", timeout, Duration.ofMillis(1), Duration.ofDays(1));
    return chose(Setting.HANDLER_TIMEOUT);
  }

  @Override
  public B rateLimit(RateLimit... limits) {
    rateLimits = listOf("limits", limits);
    return chose(Setting.RATE_LIMIT);
  }

  @Override
  public B executor(Executor executor) {
    this.executor = Objects.requireNonNull(executor, "executor");
    return self();
  }

  private static <E> List<E> listOf(String name, E[] elements) {
    for (E each : Objects.requireNonNull(elements, name)) {
      Objects.requireNonNull(each, name);
    }
    return List.of(elements);
  }

  private void throwIf(boolean wrong, String problem) {
    if (wrong) {
      throw new IllegalStateException("consumer '" + name + "': " + problem);
    }
  }

  private boolean hasLastAttempt() {
    return deadLetter != null || discardFailed;
  }

  /**
   * Returns whether a default of the application applies: nothing has decided this setting, and it
   * has a meaning for this consumer. Rules for exceptions add to each other.
   */
  public final boolean takesDefault(Setting setting) {
    return !chosen.contains(setting)
        && switch (setting) {
          case MAX_ATTEMPTS -> hasLastAttempt() || container != null;
          case MAX_OUTAGE -> !backOff.isEmpty();
          case BACK_OFF_ON, HANDLER_TIMEOUT -> !pulls;
          default -> true;
        };
  }

  /** Leaves a setting as it is, whatever the application's default is. */
  public final void declineDefault(Setting setting) {
    chosen.add(setting);
  }

  /** Runs a task that sets the application's defaults, which need not suit each consumer. */
  public final void applyDefaults(Runnable task) {
    boolean own = hasOwnConcurrency;
    hasDefaultAttempts = maxAttempts == 0;
    task.run();
    hasOwnConcurrency = own;
  }

  /** Lets configuration set the executor of a consumer that has none. */
  public final void defaultExecutor(Executor otherwise) {
    executor = Objects.requireNonNullElse(executor, otherwise);
  }

  /** Says that an equal consumer may follow this one, so its queue must not be forgotten. */
  public final void expectRestart() {
    restarts = true;
  }

  private void checkCombination() {
    throwIf(
        !noRetry.isEmpty() && !hasLastAttempt(),
        "noRetryOn needs deadLetter(...). discardFailed() also works, but it deletes every message"
            + " that has failed maxAttempts times, whatever the exception");
    throwIf(
        maxOutage != null && backOff.isEmpty(),
        "maxOutage needs backOffOn(...), which says which exceptions mean an outage");
    throwIf(ordered && keyOf != null, "set ordered() or orderedBy(...), not both");
    throwIf(deadLetter != null && discardFailed, "set a dead letter or discardFailed(), not both");
    throwIf(
        deadLetter != null && addresses.contains(deadLetter),
        "a queue cannot be its own dead letter");
    throwIf(
        maxAttempts != 0 && !hasDefaultAttempts && !hasLastAttempt(),
        "maxAttempts needs deadLetter(...) or discardFailed(). Without them, a message is"
            + " retried until it succeeds");
    Duration interval = RateLimits.interval(rateLimits);
    throwIf(
        prefetch == 0 && interval.compareTo(MAX_ADAPTIVE_INTERVAL) > 0,
        "its rate limit allows one message every "
            + TimeText.of(interval)
            + ", so even a few prefetched messages would wait too long. Set prefetch(1). On"
            + " RabbitMQ, the consumer timeout must also be longer than this wait and one call");
  }

  /** Returns the settings of a consumer whose handler receives one message in each call. */
  ConsumerSettings settings() {
    consumers.applyOverrides(name, this);
    warnOfUnusedConcurrency();
    return settings(/* pull= */ false, handlers(), 1, Duration.ZERO);
  }

  private ConsumerSettings settings(boolean pull, int calls, int batchSize, Duration batchWait) {
    warnOfListInOneName();
    checkCombination();
    int attempts = maxAttempts == 0 ? DEFAULT_ATTEMPTS : maxAttempts;
    boolean addsDeadLetters = container != null && !hasLastAttempt();
    Duration outageTime = hasLastAttempt() ? chooseMaxOutage() : addsDeadLetters ? maxOutage : null;
    return new ConsumerSettings(
        name,
        addresses,
        subscription,
        ordered ? Ordering.TOTAL : keyOf == null ? Ordering.NONE : Ordering.BY_KEY,
        keyOf,
        pull,
        calls,
        batchSize,
        batchWait,
        prefetch,
        prefetch == 0 ? maxAdaptivePrefetch : Math.max(1, prefetch - handlers()),
        memoryLimit,
        executor,
        hasLastAttempt() || addsDeadLetters ? attempts : Integer.MAX_VALUE,
        retryDelays,
        new ExceptionRules(List.copyOf(backOff), outageTime, List.copyOf(noRetry)),
        handlerTimeout,
        deadLetter,
        addsDeadLetters,
        rateLimits,
        consumers.timeouts,
        nativeSettings(),
        container == null ? HandlerTraits.ORDINARY : container.traits(),
        restarts);
  }

  /** A running listener can become ordered, and an error would then stop it unnoticed. */
  private @Nullable Duration chooseMaxOutage() {
    if (maxOutage != null) {
      return maxOutage;
    }
    throwIf(
        (ordered || keyOf != null)
            && !backOff.isEmpty()
            && (container == null || !container.isRunning()),
        "an ordered consumer that waits out outages and can give messages up needs maxOutage,"
            + " because no default is safe. A bad message blocks the messages behind it for that"
            + " time. After it, good messages are given up too, and later ones overtake them. "
            + (container == null ? "" : "A listener with one active consumer is ordered. ")
            + (consumers.hasOverrides()
                ? "Set floatvalve.consumers.%s.max-outage or floatvalve.defaults.consumer.max-outage"
                    .formatted(name)
                : "Set maxOutage(...)")
            + " to a time that is longer than your longest outage");
    return DEFAULT_MAX_OUTAGE;
  }

  /**
   * Brokers allow commas in names, and Pulsar even creates such a topic, which then stays empty.
   */
  private void warnOfListInOneName() {
    for (Address each : addresses) {
      // In brackets and braces, a comma is part of a pattern.
      if (container == null && each.name().replaceAll("\\[.*?]|\\{.*?}", "").contains(",")) {
        consumers.warnOnce(
            "The name of "
                + Printable.text(each.toString())
                + " contains a comma, but is read as one name. If you mean several, start a consumer or listener for each");
      }
    }
  }

  /** Spring's container reports its own settings. */
  private void warnOfUnusedConcurrency() {
    if (!hasOwnConcurrency || container != null || handlers() == concurrency) {
      return;
    }
    String reason =
        ordered
            ? "ordered() runs one call at a time. Remove concurrency, or use orderedBy(...) to"
                + " handle different keys in parallel"
            : "prefetch("
                + prefetch
                + ") limits the messages of all handlers together. Remove prefetch, or raise it to at least "
                + concurrency;
    consumers.warnOnce(
        "consumer '%s': concurrency(%d) is lowered to %d, because %s"
            .formatted(name, concurrency, handlers(), reason));
  }

  private int handlers() {
    return ordered ? 1 : withinPrefetch(concurrency);
  }

  private int withinPrefetch(int messages) {
    return prefetch == 0 ? messages : Math.min(messages, prefetch);
  }

  /** Returns the decoder. An adapter can override this to decode the client library's message. */
  protected Decoder<T> decoder() {
    Codec<T> own = codec;
    return received -> own.decode(received.message());
  }

  private HandlerChain<T> chain() {
    Interceptor bound = new BrokerEndpoint(consumers.broker, null, subscription).bind(interceptor);
    return new HandlerChain<>(decoder(), bound);
  }

  @Override
  public MessageConsumer start(MessageHandler<T> handler) {
    return startBlocking(Objects.requireNonNull(handler, "handler"));
  }

  private RunningConsumer startBlocking(MessageHandler<T> handler) {
    ConsumerSettings settings = settings();
    HandlerChain<T> chain = chain();
    return consumers.start(settings, container, chain, threads -> chain.blocking(handler, threads));
  }

  /** Like {@link #start}, for Spring's listener container. The consumer uses no retry queue. */
  public final ContainerConsumer startForContainer(
      Container fed, ContainerDelivery.Handler<T> handler) {
    container = fed;
    return startBlocking(
        delivery -> handler.handle(delivery, new SwitchedDelivery((HandledDelivery) delivery)));
  }

  /** Returns whether the application has left it to Floatvalve how many calls run at once. */
  protected final boolean hasDefaultConcurrency() {
    return !pulls && container == null && !chosen.contains(Setting.CONCURRENCY);
  }

  protected final boolean feedsContainer() {
    return container != null;
  }

  @Override
  public MessageConsumer startNonBlocking(
      Function<Delivery<T>, ? extends CompletionStage<?>> handler) {
    Objects.requireNonNull(handler, "handler");
    ConsumerSettings settings = settings();
    HandlerChain<T> chain = chain();
    return consumers.start(
        settings, container, chain, threads -> chain.nonBlocking(handler, threads));
  }

  @Override
  public MessageConsumer startBatch(int maxMessages, Duration maxWait, BatchHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    within("maxMessages", maxMessages, 1, 10_000);
    within("maxWait", maxWait, Duration.ZERO, Duration.ofHours(1));
    consumers.applyOverrides(name, this);
    ConsumerSettings settings =
        settings(/* pull= */ false, handlers(), withinPrefetch(maxMessages), maxWait);
    warnOfUnusedConcurrency();
    return consumers.startBatches(settings, chain(), handler);
  }

  @Override
  public PullConsumer<T> pull() {
    return consumers.startPull(pullSettings(), new HandlerChain<>(decoder(), null)::decode);
  }

  ConsumerSettings pullSettings() {
    pulls = true;
    try {
      consumers.applyOverrides(name, this);
      throwIf(!backOff.isEmpty(), "backOffOn needs a handler, and pull() has none");
      throwIf(handlerTimeout != null, "handlerTimeout needs a handler, and pull() has none");
      return settings(
          /* pull= */ true, prefetch == 0 ? DEFAULT_PULLED : prefetch, 1, Duration.ZERO);
    } finally {
      pulls = false;
    }
  }
}
