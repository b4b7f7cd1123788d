package io.floatvalve.internal.memory;

import io.floatvalve.internal.util.CallbackWaits;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Bounds the outcomes or replies whose callbacks have not ended, by making the callers wait that
 * would add more. Each counts with its overhead and its payload, which a callback often keeps.
 *
 * <p>Callers wait at the {@code memoryLimit}, or at a sixteenth of the heap if that is less. For
 * example, with a heap of 128 MiB and callbacks of 2 ms, a loop slows down to 500 messages a second
 * once about 16,000 small ones wait.
 *
 * <p>The callbacks may need a lock that the caller holds. So whenever none of them has ended for 3
 * seconds, the limit doubles. It never falls again, or a caller that takes the lock for each
 * message would keep pausing.
 *
 * <p>At a quarter of the heap, further messages are rejected, also those of callers that cannot
 * wait. That ceiling counts only memory that is certainly in use, and so no confirmed payload. Once
 * a caller has timed out there, the next ones are rejected at once, until a callback ends.
 * Otherwise a job that holds their lock would need a whole timeout for each message.
 *
 * <p>The owner must call {@link #add} and {@link #remove} under one lock. The rest needs none.
 */
public final class CallbackBacklog {
  /** The heap that a future and its callbacks need beside the payload. */
  private static final int OVERHEAD_BYTES = 400;

  private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(CallbackWaits.SILENT_SECONDS);

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition space = lock.newCondition();
  private final long ceiling;
  private volatile long added;
  private volatile long removed;
  private volatile long kept;
  private volatile long limit; // written under the lock
  private long removedAtTimeout = -1; // guarded by the lock
  private volatile int waiters; // written under the lock

  public CallbackBacklog(long memoryLimit, long heap) {
    ceiling = HeapBudget.QUARTER.of(heap);
    limit = Math.min(memoryLimit, PublisherMemory.BURST.of(heap));
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // see the comment of the class
  public void add(long payloadBytes, boolean keepsPayload) {
    added += OVERHEAD_BYTES + payloadBytes;
    kept += OVERHEAD_BYTES + (keepsPayload ? payloadBytes : 0);
  }

  /** Must be called with the arguments of {@link #add} when the callbacks have ended. */
  @SuppressWarnings("NonAtomicVolatileUpdate") // see the comment of the class
  public void remove(long payloadBytes, boolean keepsPayload) {
    removed += OVERHEAD_BYTES + payloadBytes;
    kept -= OVERHEAD_BYTES + (keepsPayload ? payloadBytes : 0);
    if (waiters > 0 && hasSpace()) {
      lock.lock();
      try {
        space.signal();
      } finally {
        lock.unlock();
      }
    }
  }

  /** Returns whether a caller that cannot wait must be rejected. */
  public boolean isFull() {
    return kept >= ceiling;
  }

  public boolean hasSpace() {
    return added - removed < limit && !isFull();
  }

  /**
   * Waits for space, but leaves half of the timeout to the message unless the ceiling is reached.
   * Returns false after the whole timeout, or after an interrupt, which stays set.
   */
  @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
  public boolean awaitSpace(long timeoutNanos) {
    long half = timeoutNanos / 2;
    long silentNanos = Math.max(1, Math.min(SILENT_NANOS, half));
    lock.lock();
    waiters++;
    try {
      long left = timeoutNanos;
      while (left > half ? !hasSpace() : isFull()) {
        if (left <= 0 || (isFull() && removed == removedAtTimeout)) {
          removedAtTimeout = removed;
          return false;
        }
        long before = removed;
        long step = Math.min(silentNanos, left > half ? left - half : left);
        long waited = step - space.awaitNanos(step);
        left -= waited;
        if (waited >= silentNanos && removed == before) {
          limit = Math.max(limit, 2 * (added - before));
        }
      }
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } finally {
      waiters--;
      if (hasSpace()) {
        space.signal(); // thousands may wait, so each wakes only the next
      }
      lock.unlock();
    }
  }
}
