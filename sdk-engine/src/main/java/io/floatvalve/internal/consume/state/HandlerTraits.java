package io.floatvalve.internal.consume.state;

import java.util.function.BooleanSupplier;

/**
 * What a handler does by itself that the engine would otherwise do.
 *
 * @param reportsItsOutput whether the handler attaches all that a call has sent to its message, as
 *     a {@link PendingOutput}. Even a message that is given up then waits for it, but the next call
 *     does not, so this wait counts as latency of the network
 * @param repliesAnywhere whether its replies can go to any exchange, and so may never succeed. The
 *     consumer's delays and last attempt then apply to them
 * @param createsSpans whether the handler creates the span of each message
 */
public record HandlerTraits(
    boolean reportsItsOutput, boolean repliesAnywhere, BooleanSupplier createsSpans) {
  public static final HandlerTraits ORDINARY = new HandlerTraits(false, false, () -> false);
}
