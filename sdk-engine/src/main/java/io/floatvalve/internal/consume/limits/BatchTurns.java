package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.rate.RateLimits;
import java.time.Duration;
import java.util.List;

/**
 * Lets a batch take the turns of a rate limit that have passed unused while its first message
 * waited for a handler, as far as the last period stays within the limit. Otherwise the batches of
 * a backlog would have one or two messages. For example, with 100 messages a second and one handler
 * whose calls take half a second, each batch has 50. While handlers are free, nothing changes.
 *
 * <p>If the previous batch still fills the period, the next one can stay open beyond its {@code
 * maxWait}, for as long as it has waited for the handler. With 60 a second and calls of 0.8 s,
 * batches of 48 and 12 would otherwise alternate. If the second one waits for 0.2 s, it gets 60.
 *
 * <p>If a call takes longer with each further message, the batches of busy handlers would keep
 * growing until they time out. So a batch takes unused turns only while it fits into half of the
 * {@code handlerTimeout}, at the pace of the last call.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class BatchTurns {
  private final ConsumerRateLimits rateLimits;
  private final RateLimits limits;
  private final PrefetchController prefetch;
  private final boolean takesBatches;
  private final long halfTimeoutNanos; // 0 without a timeout
  private long lastCallNanos = System.nanoTime();
  private long nanosPerMessage; // in the last call
  private long size; // of the open batch
  private boolean lastWasFull;
  private boolean open;
  private long openedNanos;
  private long waitedNanos; // for a handler, but no longer than a call takes
  private long heldNanos; // from openedNanos until the previous batch has left the period

  public BatchTurns(
      ConsumerSettings settings, ConsumerRateLimits rateLimits, PrefetchController prefetch) {
    this.rateLimits = rateLimits;
    this.limits = rateLimits.limits();
    this.prefetch = prefetch;
    Duration timeout = settings.handlerTimeout();
    this.halfTimeoutNanos = timeout == null ? 0 : timeout.toNanos() / 2;
    this.takesBatches = settings.batchSize() > 1 && !limits.isEmpty();
  }

  /** Returns 0 if the message may start now, and then counts it. */
  public long nanosUntilAdmitted(InboundDelivery d, long now) {
    if (takesBatches && !open) {
      open = true;
      openedNanos = now;
      heldNanos = 0;
      size = 0;
      // The message after a full batch has waited in the channel, and is received only now.
      long waited =
          Math.min(now - lastCallNanos, lastWasFull ? Long.MAX_VALUE : now - d.receivedNanos());
      waitedNanos = Math.max(0, Math.min(waited, (long) prefetch.handlerNanos()));
    }
    long missed = mayGrow() ? waitedNanos + Math.min(waitedNanos, now - openedNanos) : 0;
    long wait = rateLimits.nanosUntilAdmitted(d, missed, now);
    size += wait == 0 ? 1 : 0;
    return wait;
  }

  private boolean mayGrow() {
    return takesBatches
        && (halfTimeoutNanos == 0 || (size + 1) * nanosPerMessage <= halfTimeoutNanos);
  }

  /** Returns how much longer the open batch should collect messages, although it is due. */
  public long nanosToCollect(long now) {
    long untilSpace = limits.nanosUntilSpace(now);
    long held = now + untilSpace - openedNanos;
    if (untilSpace > 0 && held < waitedNanos) {
      heldNanos = Math.max(heldNanos, held);
    }
    return heldNanos == 0 || !mayGrow() ? 0 : openedNanos + heldNanos - now;
  }

  void callEnded(List<InboundDelivery> call, long now) {
    if (takesBatches) {
      nanosPerMessage = call.get(0).nanosInHandler(now) / call.size();
    }
  }

  /** Must be called when a handler gets the messages that were admitted. */
  public void callStarts(boolean isFull, long now) {
    if (takesBatches) {
      limits.batchStarts(now);
      lastCallNanos = now;
      lastWasFull = isFull;
      open = false;
    }
  }
}
