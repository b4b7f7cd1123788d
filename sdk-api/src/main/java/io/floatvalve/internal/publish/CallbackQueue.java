package io.floatvalve.internal.publish;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The futures of one publisher that have an outcome, and wait for their callbacks to run.
 *
 * <p>The queue is slow while most of its callbacks take over 20 ms. Each such callback adds a
 * point, up to 6, and each quicker one removes a point. It takes 4 points to be slow, so a garbage
 * collection or an occasional slow callback is not enough. Guarded by the lock of the {@link
 * OutcomeDispatcher}.
 */
final class CallbackQueue {
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long FORGET_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final int SLOW_POINTS = 4;
  private static final int MAX_POINTS = 6;

  private @Nullable PendingPublish head; // linked by `next`, up to the tail
  private @Nullable PendingPublish tail;
  private int points;
  private long lastEndedNanos;

  boolean isEmpty() {
    return head == null;
  }

  void add(PendingPublish first, PendingPublish last) {
    if (tail == null) {
      head = first;
    } else {
      tail.next = first;
    }
    tail = last;
  }

  PendingPublish remove() {
    PendingPublish first = Objects.requireNonNull(head);
    head = first.next;
    first.next = null;
    if (head == null) {
      tail = null;
    }
    return first;
  }

  void addAllTo(List<PendingPublish> into) {
    for (PendingPublish p = head; p != null; p = p.next) {
      into.add(p);
    }
  }

  boolean isSlow() {
    return points >= SLOW_POINTS;
  }

  void recordCallback(long nanos, long now) {
    points = nanos > SLOW_NANOS ? Math.min(MAX_POINTS, points + 1) : Math.max(0, points - 1);
    lastEndedNanos = now;
  }

  /** After a break, the publisher may serve another job, whose callbacks are quick. */
  void forgetOldCallbacks(long now) {
    if (now - lastEndedNanos > FORGET_NANOS) {
      points = 0;
    }
  }
}
