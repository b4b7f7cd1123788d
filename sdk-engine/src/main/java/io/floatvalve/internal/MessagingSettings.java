package io.floatvalve.internal;

import io.floatvalve.Event;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The settings of a {@code Messaging} that are the same for all brokers.
 *
 * @param interceptors in the order in which they are called; each interceptor calls the next
 * @param listeners receive each event, one call at a time
 * @param closeTimeout the timeout of {@code Messaging.close()}
 */
public record MessagingSettings(
    List<Interceptor> interceptors,
    List<Consumer<Event>> listeners,
    Duration closeTimeout,
    Timeouts timeouts) {
  public static final MessagingSettings DEFAULTS =
      new MessagingSettings(
          List.of(), List.of(), Timeouts.DEFAULTS.consumerClose(), Timeouts.DEFAULTS);

  public MessagingSettings plusInterceptor(Interceptor interceptor) {
    Objects.requireNonNull(interceptor, "interceptor");
    return new MessagingSettings(
        plus(interceptors, interceptor), listeners, closeTimeout, timeouts);
  }

  public MessagingSettings plusListener(Consumer<Event> listener) {
    Objects.requireNonNull(listener, "listener");
    return new MessagingSettings(interceptors, plus(listeners, listener), closeTimeout, timeouts);
  }

  /** The timeout also applies to closing a single consumer. */
  public MessagingSettings withCloseTimeout(Duration timeout) {
    if (Objects.requireNonNull(timeout, "closeTimeout").isNegative()) {
      throw new IllegalArgumentException(
          "closeTimeout must not be negative, was " + TimeText.of(timeout));
    }
    return new MessagingSettings(
        interceptors, listeners, timeout, timeouts.withConsumerClose(Bounds.waitOf(timeout)));
  }

  public MessagingSettings withTimeouts(Timeouts shortened) {
    return new MessagingSettings(interceptors, listeners, closeTimeout, shortened);
  }

  private static <E> List<E> plus(List<E> list, E element) {
    return Stream.concat(list.stream(), Stream.of(element)).toList();
  }
}
