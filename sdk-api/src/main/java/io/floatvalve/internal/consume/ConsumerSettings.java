package io.floatvalve.internal.consume;

import static io.floatvalve.internal.util.Bounds.within;

import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a consumer, with their defaults. Immutable: each {@code with} method returns a
 * changed copy. It throws an {@link IllegalArgumentException} if the value is out of range.
 */
public final class ConsumerSettings {
  private static final Duration DAY = Duration.ofDays(1);

  private final List<Address> addresses;
  private final @Nullable String group;
  private final Ordering ordering;
  private final @Nullable Function<Message, @Nullable String> keyOf;
  private final int concurrency;
  private final int maxUnsettled;
  private final PrefetchPolicy prefetchPolicy;
  private final @Nullable Executor executor;
  private final int maxAttempts;
  private final List<Duration> retryDelays;
  private final @Nullable Address deadLetter;
  private final Duration handlerWarning;
  private final Duration openTimeout;
  private final Duration closeTimeout;
  private final List<RateLimit> rateLimits;
  private final @Nullable String name;
  private final int prefetch;
  private final Duration stallWarning;
  private final @Nullable Object nativeSettings;

  private ConsumerSettings(Values v) {
    addresses = List.copyOf(v.addresses);
    if (addresses.isEmpty()) {
      throw new IllegalArgumentException("a consumer needs at least one queue or topic");
    }
    group = v.group;
    if (group != null && group.isEmpty()) {
      throw new IllegalArgumentException("the name of the subscription must not be empty");
    }
    ordering = Objects.requireNonNull(v.ordering, "ordering");
    keyOf = v.keyOf;
    concurrency = within("concurrency", v.concurrency, 1, 10_000);
    maxUnsettled = within("maxUnsettled", v.maxUnsettled, 1, 100_000);
    prefetchPolicy = Objects.requireNonNull(v.prefetchPolicy, "prefetchPolicy");
    executor = v.executor;
    maxAttempts = within("maxAttempts", v.maxAttempts, 0, Integer.MAX_VALUE);
    retryDelays = List.copyOf(v.retryDelays);
    if (retryDelays.isEmpty() || retryDelays.size() > 16) {
      throw new IllegalArgumentException(
          "retryDelays must contain 1 to 16 delays, but has " + retryDelays.size());
    }
    Duration before = Duration.ZERO;
    for (Duration each : retryDelays) {
      within("retryDelays", each, before, DAY);
      before = each;
    }
    deadLetter = v.deadLetter;
    handlerWarning = within("handlerWarning", v.handlerWarning, Duration.ofMillis(10), DAY);
    openTimeout = within("openTimeout", v.openTimeout, Duration.ofMillis(1), Duration.ofHours(1));
    closeTimeout = within("closeTimeout", v.closeTimeout, Duration.ZERO, DAY);
    rateLimits = List.copyOf(v.rateLimits);
    name = v.name;
    prefetch = within("prefetch", v.prefetch, 0, 65_535);
    stallWarning = within("stallWarning", v.stallWarning, Duration.ZERO, DAY);
    nativeSettings = v.nativeSettings;
  }

  /**
   * Returns the default settings of a consumer of a queue or topic.
   *
   * @param more further topics (Pulsar only)
   */
  public static ConsumerSettings from(Address address, Address... more) {
    Values v = new Values();
    List<Address> all = new ArrayList<>(List.of(more));
    all.add(0, Objects.requireNonNull(address, "address"));
    v.addresses = all;
    return new ConsumerSettings(v);
  }

  public List<Address> addresses() {
    return addresses;
  }

  /** Returns the name of the subscription (Pulsar), or null. */
  public @Nullable String group() {
    return group;
  }

  /** Sets the name of the Pulsar subscription. Required on Pulsar, and not used on RabbitMQ. */
  public ConsumerSettings withGroup(@Nullable String group) {
    Values v = values();
    v.group = group;
    return new ConsumerSettings(v);
  }

  /** Returns the order in which messages are handled. */
  public Ordering ordering() {
    return ordering;
  }

  /**
   * Sets the order in which messages are handled. Default: none. If the order must be kept, later
   * messages wait while a failed message is retried.
   */
  public ConsumerSettings withOrdering(Ordering ordering) {
    Values v = values();
    v.ordering = ordering;
    return new ConsumerSettings(v);
  }

  /**
   * Returns the function that calculates the key of a message; null to use the message's own key.
   */
  public @Nullable Function<Message, @Nullable String> keyOf() {
    return keyOf;
  }

  /**
   * Sets the function that calculates the key of a message, for {@link Ordering#BY_KEY}. Default:
   * null, to use the message's own key.
   *
   * <p>It is called once for each message, by one thread at a time, so it should be fast. If it
   * throws, the message is retried. On Pulsar, messages with the same result must also have the
   * same message key, because Pulsar uses the message key to distribute messages to consumers.
   *
   * @param keyOf returns null if the order of a message does not matter
   */
  public ConsumerSettings withKeyOf(@Nullable Function<Message, @Nullable String> keyOf) {
    Values v = values();
    v.keyOf = keyOf;
    return new ConsumerSettings(v);
  }

  /** Returns the maximum number of running handlers. */
  public int concurrency() {
    return concurrency;
  }

  /**
   * Sets the maximum number of running handlers, from 1 to 10,000. Default: 16. With {@link
   * Ordering#TOTAL}, only one handler runs at a time.
   */
  public ConsumerSettings withConcurrency(int concurrency) {
    Values v = values();
    v.concurrency = concurrency;
    return new ConsumerSettings(v);
  }

  /** Returns how many messages of a pull consumer may be unacknowledged. */
  public int maxUnsettled() {
    return maxUnsettled;
  }

  /**
   * Sets how many messages of a pull consumer may be unacknowledged, from 1 to 100,000. Default:
   * 100. The broker can have a lower limit: by default, Pulsar stops sending at 50,000
   * unacknowledged messages.
   */
  public ConsumerSettings withMaxUnsettled(int maxUnsettled) {
    Values v = values();
    v.maxUnsettled = maxUnsettled;
    return new ConsumerSettings(v);
  }

  /** Returns whether the prefetch is fixed or adaptive, and its limits. */
  public PrefetchPolicy prefetchPolicy() {
    return prefetchPolicy;
  }

  /**
   * Sets whether the prefetch is fixed or adaptive, and its limits. Default: {@link
   * PrefetchPolicy#adaptive()}.
   */
  public ConsumerSettings withPrefetchPolicy(PrefetchPolicy prefetchPolicy) {
    Values v = values();
    v.prefetchPolicy = prefetchPolicy;
    return new ConsumerSettings(v);
  }

  /** Returns the executor that runs the handlers; null for Floatvalve's own threads. */
  public @Nullable Executor executor() {
    return executor;
  }

  /**
   * Sets the executor that runs the handlers. Default: null, for Floatvalve's own threads. The
   * executor must not run a task on the thread that submits it.
   */
  public ConsumerSettings withExecutor(@Nullable Executor executor) {
    Values v = values();
    v.executor = executor;
    return new ConsumerSettings(v);
  }

  /** Returns the number of failed attempts after which a message is dead-lettered or discarded. */
  public int maxAttempts() {
    return maxAttempts > 0 ? maxAttempts : deadLetter == null ? Integer.MAX_VALUE : 5;
  }

  /**
   * Sets the number of failed attempts after which a message is dead-lettered or discarded.
   * Default: 0, which means 5 attempts if there is a destination for dead letters, otherwise no
   * limit.
   */
  public ConsumerSettings withMaxAttempts(int maxAttempts) {
    Values v = values();
    v.maxAttempts = maxAttempts;
    return new ConsumerSettings(v);
  }

  /** Returns the delays between attempts to handle a message. */
  public List<Duration> retryDelays() {
    return retryDelays;
  }

  /**
   * Sets the delays between attempts to handle a message: from 1 to 16 delays in ascending order,
   * each up to 1 day. The last delay applies to all further attempts. Default: 1 s, 10 s, 1 min, 5
   * min.
   */
  public ConsumerSettings withRetryDelays(List<Duration> retryDelays) {
    Values v = values();
    v.retryDelays = retryDelays;
    return new ConsumerSettings(v);
  }

  public @Nullable Address deadLetter() {
    return deadLetter;
  }

  /** Sets the destination of messages whose last attempt failed. Default: null, for none. */
  public ConsumerSettings withDeadLetter(@Nullable Address deadLetter) {
    Values v = values();
    v.deadLetter = deadLetter;
    return new ConsumerSettings(v);
  }

  /** Returns the time after which a handler is reported as slow. */
  public Duration handlerWarning() {
    return handlerWarning;
  }

  /**
   * Sets the time after which a handler is reported as slow, from 10 ms to 1 day. Default: 30 s. It
   * should be less than RabbitMQ's {@code consumer_timeout} (30 minutes by default), after which
   * the broker closes the channel.
   */
  public ConsumerSettings withHandlerWarning(Duration handlerWarning) {
    Values v = values();
    v.handlerWarning = handlerWarning;
    return new ConsumerSettings(v);
  }

  /** Returns the timeout of one attempt to open a channel. */
  public Duration openTimeout() {
    return openTimeout;
  }

  /**
   * Sets the timeout of one attempt to open a channel, from 1 ms to 1 hour. Default: 10 s. On
   * Pulsar, it is also the maximum time until the broker confirms a retry or a dead letter.
   */
  public ConsumerSettings withOpenTimeout(Duration openTimeout) {
    Values v = values();
    v.openTimeout = openTimeout;
    return new ConsumerSettings(v);
  }

  /** Returns how long {@code close} waits for handlers and acknowledgements. */
  public Duration closeTimeout() {
    return closeTimeout;
  }

  /**
   * Sets how long {@code close} waits for handlers and acknowledgements, up to 1 day. Default: 30
   * s.
   */
  public ConsumerSettings withCloseTimeout(Duration closeTimeout) {
    Values v = values();
    v.closeTimeout = closeTimeout;
    return new ConsumerSettings(v);
  }

  public List<RateLimit> rateLimits() {
    return rateLimits;
  }

  /** Sets the rate limits. A message waits until all limits allow it. Default: none. */
  public ConsumerSettings withRateLimits(List<RateLimit> rateLimits) {
    Values v = values();
    v.rateLimits = rateLimits;
    return new ConsumerSettings(v);
  }

  /** Returns the name for events and metrics. */
  public String name() {
    return name == null ? addresses.get(0).name() : name;
  }

  /** Sets the name for events and metrics. Default: the name of the first queue or topic. */
  public ConsumerSettings withName(@Nullable String name) {
    Values v = values();
    v.name = name;
    return new ConsumerSettings(v);
  }

  /** Returns the fixed limit on unacknowledged messages; 0 if the prefetch is adaptive. */
  public int prefetch() {
    return prefetch;
  }

  /**
   * Sets a fixed limit on unacknowledged messages. Like RabbitMQ's prefetch count, it includes the
   * messages in handlers.
   */
  public ConsumerSettings withPrefetch(int prefetch) {
    Values v = values();
    v.prefetch = prefetch;
    v.concurrency = Math.min(concurrency, prefetch);
    v.maxUnsettled = prefetch;
    v.prefetchPolicy =
        PrefetchPolicy.fixed(Math.max(1, prefetch - v.concurrency))
            .withMaxBytes(prefetchPolicy.maxBytes());
    return new ConsumerSettings(v);
  }

  /** Raises the limit on messages in handlers, so that each handler can receive a batch. */
  ConsumerSettings withBatches(int messages) {
    Values v = values();
    v.concurrency = prefetch == 0 ? Math.min(10_000, concurrency * messages) : prefetch;
    return new ConsumerSettings(v);
  }

  /**
   * Returns the time after which a stall is reported. A consumer is stalled if messages are
   * waiting, but none is processed.
   */
  public Duration stallWarning() {
    return stallWarning;
  }

  /**
   * Sets the time after which a stall is reported, up to 1 day. A consumer is stalled if messages
   * are waiting, but none is processed. A paused consumer is not stalled. Zero means never.
   * Default: 30 s.
   */
  public ConsumerSettings withStallWarning(Duration stallWarning) {
    Values v = values();
    v.stallWarning = stallWarning;
    return new ConsumerSettings(v);
  }

  /** Returns the broker-specific settings, or null. */
  public @Nullable Object nativeSettings() {
    return nativeSettings;
  }

  /** Sets the broker-specific settings. Default: null. */
  public ConsumerSettings withNative(@Nullable Object nativeSettings) {
    Values v = values();
    v.nativeSettings = nativeSettings;
    return new ConsumerSettings(v);
  }

  /** Returns the delay between a failed attempt and the next one. Attempts are numbered from 1. */
  Duration delayAfter(int attempt) {
    return retryDelays.get(Math.min(attempt, retryDelays.size()) - 1);
  }

  private Values values() {
    Values v = new Values();
    v.addresses = addresses;
    v.group = group;
    v.ordering = ordering;
    v.keyOf = keyOf;
    v.concurrency = concurrency;
    v.maxUnsettled = maxUnsettled;
    v.prefetchPolicy = prefetchPolicy;
    v.executor = executor;
    v.maxAttempts = maxAttempts;
    v.retryDelays = retryDelays;
    v.deadLetter = deadLetter;
    v.handlerWarning = handlerWarning;
    v.openTimeout = openTimeout;
    v.closeTimeout = closeTimeout;
    v.rateLimits = rateLimits;
    v.name = name;
    v.prefetch = prefetch;
    v.stallWarning = stallWarning;
    v.nativeSettings = nativeSettings;
    return v;
  }

  @Override
  public String toString() {
    return "ConsumerSettings[from "
        + addresses
        + (group == null ? "" : " as " + group)
        + ", order "
        + ordering
        + ", concurrency "
        + concurrency
        + ", prefetch "
        + prefetchPolicy
        + "]";
  }

  /** The values of all settings, initially the defaults. */
  private static final class Values {
    private List<Address> addresses = List.of();
    private @Nullable String group;
    private Ordering ordering = Ordering.NONE;
    private @Nullable Function<Message, @Nullable String> keyOf;
    private int concurrency = 16;
    private int maxUnsettled = 100;
    private PrefetchPolicy prefetchPolicy = PrefetchPolicy.adaptive();
    private @Nullable Executor executor;
    private int maxAttempts; // 0 for the default
    private List<Duration> retryDelays =
        List.of(
            Duration.ofSeconds(1),
            Duration.ofSeconds(10),
            Duration.ofMinutes(1),
            Duration.ofMinutes(5));
    private @Nullable Address deadLetter;
    private Duration handlerWarning = Duration.ofSeconds(30);
    private Duration openTimeout = Duration.ofSeconds(10);
    private Duration closeTimeout = Duration.ofSeconds(30);
    private List<RateLimit> rateLimits = List.of();
    private @Nullable String name;
    private int prefetch;
    private Duration stallWarning = Duration.ofSeconds(30);
    private @Nullable Object nativeSettings;
  }
}
