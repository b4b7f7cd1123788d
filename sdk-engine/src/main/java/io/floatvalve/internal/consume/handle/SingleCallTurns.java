package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.limits.ConsumerRateLimits;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.SplitBatch;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;

/**
 * Makes the single calls of a failed batch wait for the consumer's rate limits. Otherwise a service
 * that rejects all calls would get each message twice for one turn. These calls go before new
 * messages, because their whole batch stays unacknowledged until the last one has ended.
 */
public final class SingleCallTurns {
  private final ConsumerState state;
  private final ConsumerRateLimits rateLimits;
  private final ConsumerStatistics statistics;

  public SingleCallTurns(
      ConsumerContext context, ConsumerRateLimits rateLimits, ConsumerStatistics statistics) {
    this.state = context.state();
    this.rateLimits = rateLimits;
    this.statistics = statistics;
  }

  /**
   * Waits for the turn of a message, which does not count towards {@code handlerTimeout}. Returns
   * false if the consumer is paused or closed meanwhile, or loses its channel.
   */
  boolean await(InboundDelivery d, SplitBatch batch) {
    if (rateLimits.isEmpty()) {
      return true;
    }
    TimedCall timed = d.call();
    if (timed != null) {
      timed.suspend();
    }
    try {
      return state.locked(() -> awaitInLine(d, batch));
    } finally {
      if (timed != null) {
        timed.endPart();
      }
      state.wake();
    }
  }

  private boolean awaitInLine(InboundDelivery d, SplitBatch batch) {
    batch.beginWait(System.nanoTime());
    rateLimits.enqueueSingleCall(d);
    try {
      while (!state.isStopped() && d.isUndecided()) {
        long now = System.nanoTime();
        long wait = rateLimits.nanosUntilAdmitted(d, 0, now);
        if (wait == 0) {
          return true;
        }
        statistics.countRateLimitWait(now, wait);
        state.awaitChange(wait);
      }
      return false;
    } catch (InterruptedException e) {
      return false; // the status stays cleared, because the next call must not be interrupted
    } finally {
      batch.endWait(System.nanoTime());
      rateLimits.removeSingleCall(d, System.nanoTime());
      state.wakeWaitingThreads();
    }
  }
}
