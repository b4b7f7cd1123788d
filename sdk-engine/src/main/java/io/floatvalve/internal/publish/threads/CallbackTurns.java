package io.floatvalve.internal.publish.threads;

import io.floatvalve.internal.publish.message.CallbackQueue;
import io.floatvalve.internal.publish.message.PendingPublish;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Lets the {@link CallbackQueue}s of several publishers take turns on a limited number of threads.
 * A turn ends after 1 ms of callbacks, so a publisher with a long backlog delays another one by
 * about one callback. Guarded by the lock of the {@link OutcomeDispatcher}.
 *
 * @param <T> the type of the threads
 */
final class CallbackTurns<T> {
  private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** Futures without callbacks are not timed, but their turn must end too. */
  private static final long NANOS_PER_FUTURE = 200;

  private static final int SATURATED_TICKS = 10;

  private final int limit;
  private final Deque<CallbackQueue> waiting = new ArrayDeque<>(); // none of them is empty
  private final Deque<T> counted = new ArrayDeque<>(); // towards the limit; the oldest first
  private long turnNanos;
  private boolean unchangedSinceTick;
  private volatile int ticksAtLimit; // in a row

  CallbackTurns(int limit) {
    this.limit = limit;
  }

  void add(CallbackQueue queue) {
    waiting.add(queue);
  }

  boolean remove(CallbackQueue queue) {
    return waiting.remove(queue);
  }

  boolean hasWaiting() {
    return !waiting.isEmpty();
  }

  boolean canStart() {
    return hasWaiting() && counted.size() < limit;
  }

  /** Returns the next future, and counts the thread towards the limit until {@link #release}. */
  PendingPublish start(T thread) {
    if (turnNanos >= TURN_NANOS) {
      waiting.add(waiting.remove());
      turnNanos = 0;
    }
    CallbackQueue queue = waiting.element();
    PendingPublish next = queue.remove();
    turnNanos += NANOS_PER_FUTURE;
    if (queue.isEmpty()) {
      waiting.remove();
      turnNanos = 0;
    }
    counted.add(thread);
    unchangedSinceTick = false;
    return next;
  }

  void recordCallback(CallbackQueue queue, long nanos) {
    if (queue == waiting.peek()) {
      turnNanos += nanos;
    }
  }

  /** Does nothing if the thread does not count towards the limit. */
  void release(T thread) {
    counted.remove(thread);
  }

  /**
   * If futures have waited since the previous tick and none has started, releases and returns the
   * thread that has been busy for the longest time.
   */
  @Nullable T tick() {
    boolean atLimit = counted.size() >= limit;
    int before = ticksAtLimit;
    ticksAtLimit = atLimit ? Math.min(SATURATED_TICKS, before + 1) : 0;
    boolean stuck = atLimit && hasWaiting();
    T blocked = stuck && unchangedSinceTick ? counted.remove() : null;
    unchangedSinceTick = stuck;
    return blocked;
  }

  /** Returns whether futures wait, or further ticks must show whether the threads stay busy. */
  boolean needsTick() {
    return hasWaiting() || (ticksAtLimit > 0 && !isSaturated());
  }

  /** Returns whether all threads were busy at each of the last ticks. Needs no lock. */
  boolean isSaturated() {
    return ticksAtLimit >= SATURATED_TICKS;
  }
}
