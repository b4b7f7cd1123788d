package io.floatvalve.internal.publish;

import static io.floatvalve.internal.base.Bounds.within;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.memory.MemoryLimit;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerEndpoint;
import io.floatvalve.internal.spi.start.Setting;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Implements the settings of {@link PublisherBuilder} that all brokers share: it holds their
 * defaults, checks their ranges, and opens the publisher. It remembers which settings the
 * application has set, so that configured defaults do not replace them. The adapters extend this
 * class with broker-specific settings.
 *
 * @param <B> the type that each method returns, so that calls can be chained
 */
public abstract class AbstractPublisherBuilder<T, B extends PublisherBuilder<T>>
    implements PublisherBuilder<T> {
  private final Publishers publishers;
  private Codec<T> codec;
  private final @Nullable Interceptor interceptor;
  private final Address address;
  private final Set<Setting> chosen = EnumSet.noneOf(Setting.class);
  private String name;
  private @Nullable Function<? super T, @Nullable String> keyOf;
  private @Nullable Function<? super T, @Nullable String> idOf;
  private Duration timeout = Duration.ofSeconds(30);
  private boolean timeoutIsDeadline;
  private boolean resendUnconfirmed;
  private List<RateLimit> rateLimits = List.of();
  private int maxInFlight = 10_000;
  private MemoryLimit memoryLimit = MemoryLimit.shared(64L << 20);
  private @Nullable Boolean blockIfQueueFull;
  private boolean failFast;
  private boolean bestEffort;
  private boolean excludedFromHandlers;
  private Runnable onCall = () -> {};

  /**
   * Creates a builder with the default settings.
   *
   * @param address the default destination of messages
   * @param interceptor called for each publish, or null
   */
  protected AbstractPublisherBuilder(
      Publishers publishers, Address address, Codec<T> codec, @Nullable Interceptor interceptor) {
    this.publishers = Objects.requireNonNull(publishers, "publishers");
    this.codec = Objects.requireNonNull(codec, "codec");
    this.interceptor = interceptor;
    this.address = Objects.requireNonNull(address, "address");
    this.name = address.name();
  }

  /** Returns the broker-specific settings, or null. */
  protected @Nullable Object nativeSettings() {
    return null;
  }

  /** Returns the maximum payload size in bytes. */
  protected int maxMessageBytes() {
    return 16 << 20;
  }

  public final Codec<T> codec() {
    return codec;
  }

  /** Lets configuration apply {@link Codec#withTypeId(String)}. */
  public final void typeId(String id) {
    codec = codec.withTypeId(id);
  }

  /** Returns the publish timeout that is set so far. */
  protected final Duration currentTimeout() {
    return timeout;
  }

  /** Makes the default timeout a deadline too, for messages that are useless after it. */
  public final void useTimeoutAsDeadline() {
    timeoutIsDeadline = true;
  }

  /**
   * Keeps handlers from waiting for these messages, because requests and replies have other rules.
   */
  public final void excludeFromHandlers() {
    excludedFromHandlers = true;
  }

  /**
   * Sets a task that runs on the caller's thread at each publish. It does not run for {@code
   * bestEffort}, requests, replies or an outbox.
   */
  public final void onCall(Runnable task) {
    onCall = task;
  }

  /** Returns whether this setting has not been set, so that a configured default may apply. */
  public final boolean takesDefault(Setting setting) {
    return !chosen.contains(setting);
  }

  // The cast is safe, because this object is a B.
  @SuppressWarnings("unchecked")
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
  public B keyedBy(Function<? super T, @Nullable String> key) {
    keyOf = Objects.requireNonNull(key, "key");
    return self();
  }

  @Override
  public B identifiedBy(Function<? super T, @Nullable String> id) {
    idOf = Objects.requireNonNull(id, "id");
    return self();
  }

  @Override
  public B timeout(Duration timeout) {
    this.timeout = within("timeout", timeout, Duration.ofMillis(1), Duration.ofDays(1));
    timeoutIsDeadline = true;
    return chose(Setting.TIMEOUT);
  }

  @Override
  public B resendUnconfirmed(boolean resend) {
    resendUnconfirmed = resend;
    return chose(Setting.RESEND_UNCONFIRMED);
  }

  @Override
  public B rateLimit(RateLimit... limits) {
    for (RateLimit each : Objects.requireNonNull(limits, "limits")) {
      Objects.requireNonNull(each, "limits");
    }
    rateLimits = List.of(limits);
    return chose(Setting.RATE_LIMIT);
  }

  @Override
  public B maxInFlight(int messages) {
    maxInFlight = within("maxInFlight", messages, 1, 1 << 20);
    return chose(Setting.MAX_IN_FLIGHT);
  }

  @Override
  public B memoryLimit(long bytes) {
    memoryLimit = MemoryLimit.of(bytes);
    return chose(Setting.MEMORY_LIMIT);
  }

  @Override
  public B blockIfQueueFull(boolean block) {
    blockIfQueueFull = block;
    return chose(Setting.BLOCK_IF_QUEUE_FULL);
  }

  @Override
  public B failFast(boolean failFast) {
    this.failFast = failFast;
    return chose(Setting.FAIL_FAST);
  }

  @Override
  public B bestEffort(boolean bestEffort) {
    this.bestEffort = bestEffort;
    return chose(Setting.BEST_EFFORT);
  }

  @Override
  public Publisher<T> open() {
    publishers.applyOverrides(name, this);
    Interceptor bound = new BrokerEndpoint(publishers.broker(), address, null).bind(interceptor);
    return new CodecPublisher<>(
        address.name(), publishers.open(settings()), encoder(), bound, onCall);
  }

  /** Like {@link #open}, for an outbox. */
  public final DeferredPublisher<T> defer() {
    publishers.applyOverrides(name, this);
    return new DeferredPublisher<>(publishers, settings(), encoder(), interceptor);
  }

  private ValueEncoder<T> encoder() {
    return new ValueEncoder<>("publisher '" + name + "'", codec, keyOf, idOf);
  }

  /** The application may choose a timeout at which messages fail, but must not get one unasked. */
  private void checkDefaultTimeout() {
    Duration interval = RateLimits.interval(rateLimits);
    if (!timeoutIsDeadline && interval.multipliedBy(2).compareTo(timeout) > 0) {
      throw new IllegalStateException(
          "publisher '%s': its rate limit allows one message every %s, so waiting messages could exceed the default timeout of %s. Set a timeout for as long as a message may wait"
              .formatted(name, TimeText.of(interval), TimeText.of(timeout)));
    }
  }

  PublisherSettings settings() {
    checkDefaultTimeout();
    return new PublisherSettings(
        address,
        name,
        timeout,
        timeoutIsDeadline,
        resendUnconfirmed,
        !bestEffort && !excludedFromHandlers,
        rateLimits,
        maxInFlight,
        memoryLimit,
        Objects.requireNonNullElse(blockIfQueueFull, !bestEffort),
        failFast,
        maxMessageBytes(),
        nativeSettings());
  }

  /** Returns the publishers of the {@code Messaging} that has created this builder. */
  public final Publishers owner() {
    return publishers;
  }
}
