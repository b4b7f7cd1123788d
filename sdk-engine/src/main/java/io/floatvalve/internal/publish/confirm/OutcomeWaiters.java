package io.floatvalve.internal.publish.confirm;

import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import org.jspecify.annotations.Nullable;

/**
 * Coordinates the threads that wait for the outcome of a message, in {@code publish} or in {@code
 * get} and {@code join} of its future.
 *
 * <p>When a thread begins to wait, the client library's buffer is flushed, so that the message is
 * not held back for a batch. When the outcome is decided, the first waiting thread is woken
 * directly. If the future has no callbacks, that thread completes it, which saves the detour
 * through a thread of the {@code OutcomeDispatcher}. A comment in {@link PendingPublish} has the
 * rules for who completes a future.
 */
public final class OutcomeWaiters implements PendingPublish.Waits {
  /** Nobody wakes a dispatcher thread if the application completes the future itself. */
  private static final long LONGEST_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final PublisherContext context;
  private final PublisherLock lock;

  // guarded by the publisher's lock
  private final Map<PendingPublish, Condition> awaitedByDispatcher = new HashMap<>();
  private PendingPublish.@Nullable Waiter toWake; // woken when the lock is released
  private @Nullable PublisherChannel toFlush; // flushed when the lock is released
  private long begun;

  public OutcomeWaiters(PublisherContext context) {
    this.context = context;
    this.lock = context.lock();
  }

  @Override
  public void aboutToWait(PendingPublish pending, PendingPublish.@Nullable Waiter waiter) {
    context.threads().dispatcher().aboutToBlock();
    lock.lock();
    try {
      pending.setAwaited(true);
      begun++;
      flushAfterUnlock(context.channels().current());
      if (pending.waiter() == null && !pending.decided()) {
        pending.setWaiter(waiter);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void stoppedWaiting(PendingPublish pending) {
    lock.lock();
    try {
      if (!pending.decided()) {
        pending.setWaiter(null);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void completeOnDispatcher(PendingPublish pending) {
    lock.lock();
    try {
      if (pending.waiterCompletes()) {
        pending.setWaiterCompletes(false);
        context.threads().dispatcher().add(pending, pending);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public boolean awaitDecision(PendingPublish pending, long nanos) {
    lock.lock();
    try {
      long left = nanos;
      while (!pending.decided() && !pending.isDone() && left > 0) {
        Condition decided =
            awaitedByDispatcher.computeIfAbsent(pending, key -> lock.plain().newCondition());
        long step = Math.min(left, LONGEST_WAIT_NANOS);
        left -= step - decided.awaitNanos(step);
      }
      return true;
    } catch (InterruptedException e) {
      return false;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Must be called when an outcome was decided. The threads that wait for it are woken when the
   * lock is released.
   */
  void wakeWaiters(PendingPublish pending) {
    assert lock.isHeld();
    PendingPublish.Waiter waiter = pending.waiter();
    if (waiter != null) {
      waiter.setNext(toWake);
      toWake = waiter;
    }
    Condition decided = awaitedByDispatcher.isEmpty() ? null : awaitedByDispatcher.remove(pending);
    if (decided != null) {
      decided.signalAll();
    }
  }

  /** Removes and returns the threads to wake, linked by {@code next}. */
  public PendingPublish.@Nullable Waiter removeThreadsToWake() {
    assert lock.isHeld();
    PendingPublish.Waiter first = toWake;
    toWake = null;
    return first;
  }

  /** Returns how often a thread has begun to wait for an outcome. */
  public long begunCount() {
    return begun;
  }

  /** Has the client library's buffer flushed when the lock is released. */
  public void flushAfterUnlock(@Nullable PublisherChannel channel) {
    assert lock.isHeld();
    toFlush = channel;
  }

  public @Nullable PublisherChannel removeChannelToFlush() {
    PublisherChannel channel = toFlush;
    toFlush = null;
    return channel;
  }
}
