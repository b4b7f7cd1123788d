package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.internal.spi.Broker.ReceiveRequest;

/**
 * Chooses the prefetch for a consumer that cannot change it, if the application has set none.
 *
 * <p>Messages of 1 MiB fill twice the memory limit, so 32 MiB give 64. An unordered consumer takes
 * at most 250, and a switched listener at least the 250 that it had in Spring, unless the
 * application has lowered its memory limit. The result is never too low to keep all handlers busy.
 *
 * <p>It depends only on the settings. If a small heap or a policy lowered it, an ordered consumer
 * could not receive all that its predecessor has requeued.
 */
public final class ConstantPrefetch {
  private static final int OF_SPRING = 250;
  private static final long DEFAULT_MAX_BYTES = 32 << 20;

  private ConstantPrefetch() {}

  public static int of(ConsumedQueue queue, ReceiveRequest request) {
    double fitting = 2.0 * request.unscaledMaxBytes() / PrefetchCalculator.ASSUMED_BYTES;
    int highest =
        queue.ordered()
            ? PrefetchCalculator.prefetch(request.maxPrefetch(), request.handlers())
            : PrefetchCeiling.UNDER_DELIVERY_LIMIT;
    int forHandlers = PrefetchCalculator.prefetch(1, request.handlers());
    boolean likeSpring = queue.feedsContainer() && request.unscaledMaxBytes() >= DEFAULT_MAX_BYTES;
    int lowest = likeSpring ? Math.max(OF_SPRING, forHandlers) : forHandlers;
    return Math.max(lowest, (int) Math.min(highest, fitting));
  }
}
