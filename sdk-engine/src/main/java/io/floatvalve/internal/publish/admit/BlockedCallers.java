package io.floatvalve.internal.publish.admit;

import io.floatvalve.internal.publish.message.PendingPublish;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * The threads that wait for space in one send queue, in the order of their arrival. Only one is
 * woken at a time, and only if its message fits. Thousands of woken threads would keep the lock
 * from the threads that send and confirm, only to wait again. Guarded by the publisher's lock.
 */
final class BlockedCallers {
  private final Lock lock;
  private final Map<PendingPublish, Condition> callers = new LinkedHashMap<>();
  private @Nullable PendingPublish woken; // its thread is on its way to the lock
  private int minBytes; // no message is smaller, which saves most searches that would find none

  BlockedCallers(Lock lock) {
    this.lock = lock;
  }

  /** Releases the lock for at most this time. The caller keeps its place until {@link #remove}. */
  @SuppressWarnings("WaitNotInLoop") // SendQueueAdmission decides again after each wake-up
  void await(PendingPublish pending, long nanos) throws InterruptedException {
    minBytes = Math.min(minBytes, pending.bytes());
    try {
      long unused = callers.computeIfAbsent(pending, key -> lock.newCondition()).awaitNanos(nanos);
    } finally {
      if (woken == pending) {
        woken = null;
      }
    }
  }

  /** Returns whether the caller of this message has waited. */
  boolean remove(PendingPublish pending) {
    return !callers.isEmpty() && callers.remove(pending) != null;
  }

  /** Returns whether threads wait, and none of them has been woken. */
  boolean allSleep() {
    return woken == null && !callers.isEmpty();
  }

  /**
   * Returns the oldest message that has at most this many bytes, or null. Those whose timeout ends
   * before {@code confirmNanos} come last. Otherwise an overloaded publisher would only send
   * messages that are about to time out.
   */
  @Nullable PendingPublish next(long bytes, long confirmNanos) {
    if (bytes < minBytes) {
      return null;
    }
    PendingPublish late = null;
    int smallest = Integer.MAX_VALUE;
    for (PendingPublish each : callers.keySet()) {
      if (each.bytes() <= bytes) {
        if (each.timeoutRestarts() || each.deadlineNanos() - confirmNanos >= 0) {
          return each;
        }
        late = each;
      }
      smallest = Math.min(smallest, each.bytes());
    }
    minBytes = smallest;
    return late;
  }

  void wake(PendingPublish pending) {
    Condition caller = callers.get(pending);
    if (caller != null) {
      woken = pending;
      caller.signal();
    }
  }

  void wakeAll() {
    callers.values().forEach(Condition::signal);
  }
}
