package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.spi.Ordering;
import java.util.List;

/**
 * Counts the running calls of a consumer's handler, and tells whether another one may start. A call
 * of a non-blocking handler runs until its stage completes. A pull consumer has no calls.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class RunningCalls {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final BackOffController backOff;
  private final RetryTurns turns;
  private final BatchTurns batches;
  private int calls;
  private int messages;
  private long busyNanos; // total running time of all handlers until busySince
  private long busySince;

  public RunningCalls(
      ConsumerContext context,
      BackOffController backOff,
      RetryTurns turns,
      BatchTurns batches,
      long now) {
    this.settings = context.settings();
    this.state = context.state();
    this.backOff = backOff;
    this.turns = turns;
    this.batches = batches;
    this.busySince = now;
  }

  public boolean mayStart() {
    return calls < backOff.limit();
  }

  /**
   * Counts a call whose messages are not known yet. {@link #started} or {@link #cancel} follows.
   */
  public void reserve(long now) {
    addBusyTime(now);
    calls++;
  }

  public void cancel() {
    calls--;
  }

  public void started(List<InboundDelivery> call, long now) {
    messages += call.size();
    backOff.callStarted(now);
    turns.callStarted(call);
  }

  public void ended(List<InboundDelivery> call, long now) {
    endedWithoutResult(call, now);
    recordResult(call, now);
  }

  /**
   * Returns whether a call that only waits for confirms may stop counting. Backing off limits the
   * load by the number of calls, and the calls of an ordered consumer keep their keys.
   */
  public boolean mayEndBeforeResult(long now) {
    return settings.ordering() == Ordering.NONE && !backOff.rule().isReduced(now);
  }

  /** Must follow {@link #endedWithoutResult}. */
  public void recordResult(List<InboundDelivery> call, long now) {
    backOff.recordResultsOfCall(call, now);
  }

  public void endedWithoutResult(List<InboundDelivery> call, long now) {
    addBusyTime(now);
    calls--;
    messages -= call.size();
    backOff.callEnded(call, now);
    turns.callEnded(call, now);
    batches.callEnded(call, now);
  }

  public int count() {
    assert state.isLocked();
    return calls;
  }

  /** Returns how many messages the running calls have. */
  public int messages() {
    assert state.isLocked();
    return messages;
  }

  /** Returns the total running time of all handlers since the start. */
  public long busyNanos(long now) {
    addBusyTime(now);
    return busyNanos;
  }

  /** Must be called before {@code calls} changes. */
  private void addBusyTime(long now) {
    assert state.isLocked();
    long nanos = now - busySince;
    if (nanos > 0) { // negative if another thread had the lock after `now` was read
      busyNanos += nanos * calls * settings.maxInHandlers() / settings.concurrency();
      busySince = now;
    }
  }
}
