package io.floatvalve.spring.internal.properties;

import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.spi.start.Setting;
import java.time.Duration;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.util.unit.DataSize;

/**
 * The properties {@code floatvalve.publishers.NAME.*} and {@code floatvalve.defaults.publisher.*}.
 * Null keeps what the code has set.
 *
 * @param timeout Longest time from a publish to its outcome. If it is not set, an asynchronous
 *     publish waits while the broker confirms earlier messages. The default is 30s.
 * @param resendUnconfirmed Whether a message without a confirm is sent again, so that it may be
 *     stored twice. The default is false.
 * @param maxInFlight Upper limit for messages that are sent and not yet confirmed. The default is
 *     10000.
 * @param memoryLimit Limit for the size of all messages without an outcome. The default is 64MB, or
 *     less in a small heap.
 * @param blockIfQueueFull Whether a caller waits while the send queue is full. The default is true,
 *     or false with best-effort.
 * @param failFast Whether messages fail at once after the broker has answered nothing for a whole
 *     timeout. The default is false.
 * @param bestEffort Whether messages may be lost, so that an asynchronous publish neither delays
 *     nor fails a listener. The default is false.
 * @param rateLimit Limits for the rate at which messages are sent. By default, there are none.
 * @param typeId Value of the header __TypeId__, by which spring-rabbit chooses a class. It has no
 *     default.
 */
public record PublisherProperties(
    @Nullable Duration timeout,
    @Nullable Boolean resendUnconfirmed,
    @Nullable Integer maxInFlight,
    @Nullable DataSize memoryLimit,
    @Nullable Boolean blockIfQueueFull,
    @Nullable Boolean failFast,
    @Nullable Boolean bestEffort,
    @Nullable RateProperties rateLimit,
    @Nullable String typeId) {

  void applyTo(PublisherBuilder<?> builder, Predicate<Setting> applies) {
    SettingFilter filter = new SettingFilter(applies);
    filter.set(Setting.TIMEOUT, timeout, builder::timeout);
    filter.set(Setting.RESEND_UNCONFIRMED, resendUnconfirmed, builder::resendUnconfirmed);
    filter.set(Setting.MAX_IN_FLIGHT, maxInFlight, builder::maxInFlight);
    filter.set(Setting.MEMORY_LIMIT, memoryLimit, size -> builder.memoryLimit(size.toBytes()));
    filter.set(Setting.BLOCK_IF_QUEUE_FULL, blockIfQueueFull, builder::blockIfQueueFull);
    filter.set(Setting.FAIL_FAST, failFast, builder::failFast);
    filter.set(Setting.BEST_EFFORT, bestEffort, builder::bestEffort);
    filter.set(Setting.RATE_LIMIT, rateLimit, rate -> builder.rateLimit(rate.limits()));
  }
}
