package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.rate.RateLimits;

/**
 * Lets a batch take the turns of a rate limit that would pass during its call, as far as the last
 * period stays within the limit. Otherwise they would pass unused, and the batches of a backlog
 * would have one or two messages. For example, with 100 messages a second and calls of half a
 * second, each batch has 50.
 *
 * <p>The first message of a batch always waits for its turn. The batch can then stay open beyond
 * its {@code maxWait} for two reasons, but never for longer than a call takes:
 *
 * <ul>
 *   <li>The previous batch still fills the period. With 60 a second and calls of 0.8 s, batches of
 *       48 and 12 would alternate. If the second one waits for 0.2 s, it gets 60.
 *   <li>The first message has used up its {@code maxWait} in waiting for its turn, and the messages
 *       behind it are still on their way from the broker.
 * </ul>
 *
 * <p>Guarded by the consumer's lock.
 */
public final class BatchTurns {
  private final ConsumerRateLimits rateLimits;
  private final RateLimits limits;
  private final PrefetchController prefetch;
  private final long maxWaitNanos;
  private final boolean takesBatches;
  private long openedNanos;
  private long heldNanos; // from openedNanos until the previous batch has left the period
  private boolean firstHasWaited;

  public BatchTurns(
      ConsumerSettings settings, ConsumerRateLimits rateLimits, PrefetchController prefetch) {
    this.rateLimits = rateLimits;
    this.limits = rateLimits.limits();
    this.prefetch = prefetch;
    this.maxWaitNanos = settings.batchWait().toNanos();
    this.takesBatches = settings.batchSize() > 1;
  }

  /** Returns 0 if the message may start now, and then counts it. */
  public long nanosUntilAdmitted(InboundDelivery d, boolean joinsBatch, long now) {
    if (joinsBatch) {
      return rateLimits.nanosUntilAdmitted(d, callNanos(), now);
    }
    openedNanos = now;
    heldNanos = 0;
    firstHasWaited = limits.hasWaitingMessage();
    return rateLimits.nanosUntilAdmitted(d, 0, now);
  }

  /** Returns how much longer the open batch should collect messages, although it is due. */
  public long nanosToCollect(long now) {
    long untilSpace = limits.nanosUntilSpace(openedNanos, callNanos(), now);
    heldNanos = untilSpace == 0 ? heldNanos : Math.max(heldNanos, now + untilSpace - openedNanos);
    boolean awaitsBroker = firstHasWaited && !limits.hasWaitingMessage();
    long forBroker = awaitsBroker ? Math.min(maxWaitNanos, callNanos()) : 0;
    long open = Math.max(heldNanos, forBroker);
    return open == 0 ? 0 : openedNanos + open - now;
  }

  /** Must be called when a handler gets the messages that were admitted. */
  public void callStarts(long now) {
    if (takesBatches) {
      limits.batchStarts(now);
    }
  }

  private long callNanos() {
    return (long) prefetch.handlerNanos();
  }
}
