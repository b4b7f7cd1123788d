package io.floatvalve.internal.publish;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Builds publishers. The adapters extend this class with broker-specific settings.
 *
 * @param <B> the type that each method returns, so that calls can be chained
 */
public abstract class AbstractPublisherBuilder<T, B extends PublisherBuilder<T>>
    implements PublisherBuilder<T> {
  private final Publishers publishers;
  private final Codec<T> codec;
  private final @Nullable Interceptor interceptor;
  private PublisherSettings settings;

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
    this.settings =
        PublisherSettings.to(address)
            .withOpenTimeout(publishers.timeouts().open())
            .withStallWarning(publishers.timeouts().stallWarning());
  }

  /** Returns the broker-specific settings, or null. */
  protected @Nullable Object nativeSettings() {
    return null;
  }

  /** Returns the maximum payload size in bytes. */
  protected int maxMessageBytes() {
    return settings.maxMessageBytes();
  }

  // The cast is safe, because this object is a B.
  @SuppressWarnings("unchecked")
  private B with(PublisherSettings changed) {
    settings = changed;
    return (B) this;
  }

  @Override
  public B name(String name) {
    return with(settings.withName(name));
  }

  @Override
  public B timeout(Duration timeout) {
    return with(settings.withTimeout(timeout));
  }

  @Override
  public B resendUnconfirmed(boolean resend) {
    return with(settings.withResendUnconfirmed(resend));
  }

  @Override
  public B rateLimit(RateLimit... limits) {
    return with(settings.withRateLimits(limits));
  }

  @Override
  public B maxInFlight(int messages) {
    return with(settings.withWindow(WindowPolicy.adaptive().withMax(messages)));
  }

  @Override
  public B memoryLimit(long bytes) {
    return with(settings.withMemoryLimit(bytes));
  }

  @Override
  public B blockIfQueueFull(boolean block) {
    return with(settings.withBlockIfQueueFull(block));
  }

  @Override
  public Publisher<T> open() {
    PublisherSettings all =
        settings.withNative(nativeSettings()).withMaxMessageBytes(maxMessageBytes());
    return new CodecPublisher<>(
        settings.address().name(), publishers.open(all), codec, interceptor);
  }
}
