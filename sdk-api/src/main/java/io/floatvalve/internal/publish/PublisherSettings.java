package io.floatvalve.internal.publish;

import static io.floatvalve.internal.util.Bounds.within;

import io.floatvalve.RateLimit;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a publisher, with their defaults. Immutable: each {@code with} method returns a
 * changed copy. It throws an {@link IllegalArgumentException} if the value is out of range.
 */
public final class PublisherSettings {
  private static final Duration DAY = Duration.ofDays(1);

  private final Address address;
  private String name;
  private Duration timeout = Duration.ofSeconds(30);
  private boolean resendUnconfirmed;
  private List<RateLimit> rateLimits = List.of();
  private WindowPolicy window = WindowPolicy.adaptive();
  private long memoryLimit = 64L << 20;
  private boolean blockIfQueueFull = true;
  private int maxQueued = 1_000;
  private int maxMessageBytes = 16 << 20;
  private Duration openTimeout = Duration.ofSeconds(10);
  private Duration stallWarning = Duration.ofSeconds(30);
  private @Nullable Object nativeSettings;

  private PublisherSettings(Address address) {
    this.address = Objects.requireNonNull(address, "address");
    this.name = address.name();
  }

  private PublisherSettings copy() {
    PublisherSettings copy = new PublisherSettings(address);
    copy.name = name;
    copy.timeout = timeout;
    copy.resendUnconfirmed = resendUnconfirmed;
    copy.rateLimits = rateLimits;
    copy.window = window;
    copy.memoryLimit = memoryLimit;
    copy.blockIfQueueFull = blockIfQueueFull;
    copy.maxQueued = maxQueued;
    copy.maxMessageBytes = maxMessageBytes;
    copy.openTimeout = openTimeout;
    copy.stallWarning = stallWarning;
    copy.nativeSettings = nativeSettings;
    return copy;
  }

  /** Returns the default settings of a publisher that sends to this address. */
  public static PublisherSettings to(Address address) {
    return new PublisherSettings(address);
  }

  public Address address() {
    return address;
  }

  /** Returns the name for logs and metrics. */
  public String name() {
    return name;
  }

  /** Sets the name for logs and metrics. Default: the name of the address. */
  public PublisherSettings withName(String name) {
    PublisherSettings changed = copy();
    changed.name = Objects.requireNonNull(name, "name");
    return changed;
  }

  /** Returns the maximum time from the call of {@code publish} to the outcome. */
  public Duration timeout() {
    return timeout;
  }

  /**
   * Sets the maximum time from the call of {@code publish} to the outcome, from 1 ms to 1 day.
   * Default: 30 s.
   */
  public PublisherSettings withTimeout(Duration timeout) {
    PublisherSettings changed = copy();
    changed.timeout = within("timeout", timeout, Duration.ofMillis(1), DAY);
    return changed;
  }

  /** Returns whether messages are sent again after a nack or a lost channel. */
  public boolean resendUnconfirmed() {
    return resendUnconfirmed;
  }

  /** Sets whether messages are sent again after a nack or a lost channel. Default: false. */
  public PublisherSettings withResendUnconfirmed(boolean resend) {
    PublisherSettings changed = copy();
    changed.resendUnconfirmed = resend;
    return changed;
  }

  public List<RateLimit> rateLimits() {
    return rateLimits;
  }

  /** Sets the rate limits. A message is sent when all of them allow it. Default: none. */
  public PublisherSettings withRateLimits(RateLimit... limits) {
    PublisherSettings changed = copy();
    for (RateLimit each : Objects.requireNonNull(limits, "limits")) {
      Objects.requireNonNull(each, "limits");
    }
    changed.rateLimits = List.of(limits);
    return changed;
  }

  /** Returns how the limit on unconfirmed messages is chosen. */
  public WindowPolicy window() {
    return window;
  }

  /** Sets how the limit on unconfirmed messages is chosen. Default: adaptive, at most 10,000. */
  public PublisherSettings withWindow(WindowPolicy window) {
    PublisherSettings changed = copy();
    changed.window = Objects.requireNonNull(window, "window");
    return changed;
  }

  /** Sets a fixed limit on unconfirmed messages, from 1 to 1,048,576. */
  public PublisherSettings withMaxInFlight(int messages) {
    return withWindow(WindowPolicy.fixed(messages));
  }

  /** Returns the limit on the payload bytes of all queued and unconfirmed messages. */
  public long memoryLimit() {
    return memoryLimit;
  }

  /**
   * Sets the limit on the payload bytes of all queued and unconfirmed messages, up to 1 TiB.
   * Default: 64 MiB.
   */
  public PublisherSettings withMemoryLimit(long bytes) {
    PublisherSettings changed = copy();
    changed.memoryLimit = within("memoryLimit", bytes, 1, 1L << 40);
    return changed;
  }

  /** Returns whether {@code publish} waits while the send queue is full. */
  public boolean blockIfQueueFull() {
    return blockIfQueueFull;
  }

  /** Sets whether {@code publish} waits while the send queue is full. Default: true. */
  public PublisherSettings withBlockIfQueueFull(boolean block) {
    PublisherSettings changed = copy();
    changed.blockIfQueueFull = block;
    return changed;
  }

  /** Returns the maximum number of messages in the send queue. */
  public int maxQueued() {
    return maxQueued;
  }

  /** Sets the maximum number of messages in the send queue, from 1 to 1,048,576. Default: 1,000. */
  public PublisherSettings withMaxQueued(int messages) {
    PublisherSettings changed = copy();
    changed.maxQueued = within("maxQueued", messages, 1, 1 << 20);
    return changed;
  }

  /** Returns the maximum payload size in bytes. */
  public int maxMessageBytes() {
    return maxMessageBytes;
  }

  /** Sets the maximum payload size. Default: 16 MiB. */
  public PublisherSettings withMaxMessageBytes(int bytes) {
    PublisherSettings changed = copy();
    changed.maxMessageBytes = within("maxMessageBytes", bytes, 1, Integer.MAX_VALUE);
    return changed;
  }

  /** Returns the timeout of one attempt to open a channel. */
  public Duration openTimeout() {
    return openTimeout;
  }

  /** Sets the timeout of one attempt to open a channel, from 1 ms to 1 hour. Default: 10 s. */
  public PublisherSettings withOpenTimeout(Duration timeout) {
    PublisherSettings changed = copy();
    changed.openTimeout = within("openTimeout", timeout, Duration.ofMillis(1), Duration.ofHours(1));
    return changed;
  }

  /** Returns how long messages may be unanswered before the publisher reports a stall. */
  public Duration stallWarning() {
    return stallWarning;
  }

  /**
   * Sets how long messages may be unanswered before the publisher reports a stall, up to 1 day.
   * Zero means that stalls are not reported. Default: 30 s.
   */
  public PublisherSettings withStallWarning(Duration time) {
    PublisherSettings changed = copy();
    changed.stallWarning = within("stallWarning", time, Duration.ZERO, DAY);
    return changed;
  }

  /** Returns the broker-specific settings, or null. */
  public @Nullable Object nativeSettings() {
    return nativeSettings;
  }

  /** Sets the broker-specific settings. Default: null. */
  public PublisherSettings withNative(@Nullable Object settings) {
    PublisherSettings changed = copy();
    changed.nativeSettings = settings;
    return changed;
  }

  @Override
  public String toString() {
    return "PublisherSettings[" + name + " to " + address + ", timeout " + timeout + "]";
  }
}
