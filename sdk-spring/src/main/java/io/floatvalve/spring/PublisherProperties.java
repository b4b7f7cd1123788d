package io.floatvalve.spring;

import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.util.unit.DataSize;

/** The properties {@code floatvalve.publishers.NAME.*}. Null keeps what the code has set. */
record PublisherProperties(
    @Nullable Duration timeout,
    @Nullable Boolean resendUnconfirmed,
    @Nullable Integer maxInFlight,
    @Nullable DataSize memoryLimit,
    @Nullable Boolean blockIfQueueFull,
    @Nullable RateProperties rateLimit,
    @Nullable String typeId) {

  void applyTo(PublisherBuilder<?> builder) {
    Optional.ofNullable(timeout).ifPresent(builder::timeout);
    Optional.ofNullable(resendUnconfirmed).ifPresent(builder::resendUnconfirmed);
    Optional.ofNullable(maxInFlight).ifPresent(builder::maxInFlight);
    Optional.ofNullable(memoryLimit).map(DataSize::toBytes).ifPresent(builder::memoryLimit);
    Optional.ofNullable(blockIfQueueFull).ifPresent(builder::blockIfQueueFull);
    Optional.ofNullable(rateLimit).map(RateProperties::limits).ifPresent(builder::rateLimit);
    Optional.ofNullable(typeId).ifPresent(((AbstractPublisherBuilder<?, ?>) builder)::typeId);
  }
}
