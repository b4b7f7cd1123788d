package io.floatvalve.spring.internal.properties;

import io.floatvalve.RateLimit;
import java.time.Duration;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.util.unit.DataSize;

/**
 * The properties {@code rate-limit.*} of a consumer or publisher.
 *
 * @param messagesPerSecond Highest number of messages in a second.
 * @param bytesPerSecond Highest size of the messages in a second, such as 5MB.
 * @param messages Highest number of messages in the period that per names.
 * @param per Period for messages, from 1s to 24h, such as 1m.
 */
public record RateProperties(
    @Nullable Long messagesPerSecond,
    @Nullable DataSize bytesPerSecond,
    @Nullable Long messages,
    @Nullable Duration per) {
  RateLimit[] limits() {
    return Stream.of(
            Stream.ofNullable(messagesPerSecond).map(RateLimit::messagesPerSecond),
            Stream.ofNullable(bytesPerSecond).map(DataSize::toBytes).map(RateLimit::bytesPerSecond),
            inPeriod())
        .flatMap(Function.identity())
        .toArray(RateLimit[]::new);
  }

  private Stream<RateLimit> inPeriod() {
    if (messages == null && per == null) {
      return Stream.empty();
    }
    if (messages == null || per == null) {
      throw new IllegalArgumentException(
          "set rate-limit.messages and rate-limit.per together, such as 100 and 1m");
    }
    return Stream.of(RateLimit.messages(messages, per));
  }
}
