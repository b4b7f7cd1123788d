package io.floatvalve.internal.publish.message;

import io.floatvalve.internal.memory.CallbackBacklog;
import io.floatvalve.internal.memory.PublisherMemory;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The futures of one publisher that have an outcome, and wait for their callbacks to run.
 *
 * <p>The queue is slow while most of its callbacks take over 20 ms. Each such callback adds a
 * point, up to 6, and each quicker one removes a point. It takes 4 points to be slow, and 4 slow
 * callbacks that did not overlap. So one pause of the database is not enough, however many
 * callbacks it holds up.
 *
 * <p>Quick callbacks that share a lock look slow for as long as 16 of them run at once. So a queue
 * with a backlog is judged anew after the time of 50 callbacks. Guarded by the lock of the {@code
 * OutcomeDispatcher}.
 */
public final class CallbackQueue {
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long FORGET_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final int SLOW_POINTS = 4;
  private static final int MAX_POINTS = 6;
  private static final int SLOW_ROUNDS = 4;
  private static final int MAX_ROUNDS = 50;

  private final CallbackBacklog ofHandlers;
  private final CallbackBacklog ofOthers;
  private @Nullable PendingPublish head; // linked by `next`, up to the tail
  private @Nullable PendingPublish tail;
  private @Nullable PendingPublish lastOfBlockingCalls;
  private int points;
  private int rounds; // slow callbacks that did not overlap
  private long roundEndedNanos = System.nanoTime();
  private long lastEndedNanos;

  public CallbackQueue(PublisherMemory memory) {
    ofHandlers = memory.newCallbackBacklog();
    ofOthers = memory.newCallbackBacklog();
  }

  /**
   * Handlers have their own, so that a job with slow callbacks stops no consumer. Needs no lock.
   */
  public CallbackBacklog backlogOf(PendingPublish pending) {
    return pending.byHandler ? ofHandlers : ofOthers;
  }

  public void callbacksEnded(PendingPublish done) {
    if (done.inBacklog) {
      backlogOf(done).remove(done.bytes, !done.isConfirmed());
    }
  }

  public boolean isEmpty() {
    return head == null;
  }

  /** Returns how long the oldest outcome has waited, or 0 if none waits. */
  public long waitedNanos(long now) {
    return head == null ? 0 : Math.max(0, now - head.decidedNanos);
  }

  /** The future of a blocking call comes alone, and overtakes those of {@code publishAsync}. */
  public void add(PendingPublish first, PendingPublish last) {
    for (PendingPublish p = first; p != null; p = p.next) {
      p.inBacklog = p.getNumberOfDependents() > 0;
      if (p.inBacklog) {
        backlogOf(p).add(p.bytes, !p.isConfirmed());
      }
    }
    PendingPublish before = first.callerWaits ? lastOfBlockingCalls : tail;
    last.next = before == null ? head : before.next;
    if (before == null) {
      head = first;
    } else {
      before.next = first;
    }
    tail = last.next == null ? last : tail;
    lastOfBlockingCalls = first.callerWaits ? last : lastOfBlockingCalls;
  }

  public PendingPublish remove() {
    PendingPublish first = Objects.requireNonNull(head);
    head = first.next;
    first.next = null;
    if (head == null) {
      tail = null;
    }
    if (head == null || !head.callerWaits) {
      lastOfBlockingCalls = null;
    }
    return first;
  }

  public void addAllTo(List<PendingPublish> into) {
    for (PendingPublish p = head; p != null; p = p.next) {
      into.add(p);
    }
  }

  public boolean isSlow() {
    return points >= SLOW_POINTS && rounds >= SLOW_ROUNDS;
  }

  public void recordCallback(long nanos, long now) {
    points = nanos > SLOW_NANOS ? Math.min(MAX_POINTS, points + 1) : Math.max(0, points - 1);
    lastEndedNanos = now;
    if (points == 0) {
      rounds = 0;
    } else if (nanos > SLOW_NANOS && nanos <= now - roundEndedNanos) {
      roundEndedNanos = now;
      rounds = isEmpty() ? Math.min(SLOW_ROUNDS, rounds + 1) : (rounds + 1) % MAX_ROUNDS;
    }
  }

  /** After a break, the publisher may serve another job, whose callbacks are quick. */
  public void forgetOldCallbacks(long now) {
    if (now - lastEndedNanos > FORGET_NANOS) {
      points = 0;
      rounds = 0;
    }
  }
}
