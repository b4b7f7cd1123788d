package io.floatvalve.internal.publish.message;

import io.floatvalve.RateLimit;
import io.floatvalve.internal.memory.MemoryLimit;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a publisher, as {@link io.floatvalve.PublisherBuilder} describes them. {@code
 * AbstractPublisherBuilder} has the defaults and checks the ranges.
 *
 * @param timeoutIsDeadline whether the timeout of {@code publishAsync} runs on while the broker
 *     confirms earlier messages. That is so if the application has set it
 * @param partOfHandlers whether what a handler publishes is part of its work
 * @param maxMessageBytes the maximum payload size
 * @param nativeSettings the broker-specific settings, or null
 */
public record PublisherSettings(
    Address address,
    String name,
    Duration timeout,
    boolean timeoutIsDeadline,
    boolean resendUnconfirmed,
    boolean partOfHandlers,
    List<RateLimit> rateLimits,
    int maxInFlight,
    MemoryLimit memoryLimit,
    boolean blockIfQueueFull,
    boolean failFast,
    int maxMessageBytes,
    @Nullable Object nativeSettings) {}
