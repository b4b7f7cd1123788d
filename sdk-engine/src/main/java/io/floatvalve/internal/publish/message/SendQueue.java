package io.floatvalve.internal.publish.message;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the messages that a publisher has accepted and not sent yet, in the order of publishing.
 * Messages that must be sent again after a failure wait separately until their delay is over, and
 * then go to the front. The queue has no limit of its own: {@code AdmissionRule} decides what
 * enters it. Not thread-safe.
 */
public final class SendQueue {
  private @Nullable PendingPublish head; // linked by `next`, up to the tail
  private @Nullable PendingPublish tail;
  private int readyCount;
  private final Deque<PendingPublish> delayed = new ArrayDeque<>();
  private long bytes;
  private long payloadBytes;

  /** Returns the number of messages, including delayed ones. */
  public int size() {
    return readyCount + delayed.size();
  }

  /** Returns the bytes of all payloads and headers. */
  public long bytes() {
    return bytes;
  }

  public long payloadBytes() {
    return payloadBytes;
  }

  /** Adds a message at the end. */
  public void add(PendingPublish last) {
    if (tail == null) {
      head = last;
    } else {
      tail.next = last;
    }
    tail = last;
    readyCount++;
    count(last, 1);
  }

  /** Puts an unsent message back to the front. */
  public void putBack(PendingPublish first) {
    if (head == null) {
      tail = first;
    }
    first.next = head;
    head = first;
    readyCount++;
    count(first, 1);
  }

  /** Adds a message that must not be sent before {@link FailedAttempts#nextAttemptNanos}. */
  public void addDelayed(PendingPublish resent) {
    delayed.add(resent);
    count(resent, 1);
  }

  /** Moves delayed messages to the front if their delay is over. Keeps their order. */
  public void moveDelayedToFront(long now) {
    PendingPublish first = null;
    PendingPublish last = null;
    for (int i = delayed.size(); i > 0; i--) {
      PendingPublish pending = delayed.remove();
      if (Objects.requireNonNull(pending.failedAttempts).nextAttemptNanos - now > 0) {
        delayed.add(pending);
        continue;
      }
      pending.queuedNanos = now;
      readyCount++;
      if (last == null) {
        first = pending;
      } else {
        last.next = pending;
      }
      last = pending;
    }
    if (last != null) {
      last.next = head;
      head = first;
      if (tail == null) {
        tail = last;
      }
    }
  }

  /** Returns the next message to send, or null if there is none. */
  public @Nullable PendingPublish first() {
    return head;
  }

  /** Removes and returns the next message to send. */
  public PendingPublish remove() {
    PendingPublish first = Objects.requireNonNull(head);
    head = first.next;
    if (head == null) {
      tail = null;
    }
    return removed(first);
  }

  /** Removes and returns a delayed message, or null if there is none. */
  public @Nullable PendingPublish removeDelayed() {
    PendingPublish resent = delayed.poll();
    if (resent != null) {
      count(resent, -1);
    }
    return resent;
  }

  /**
   * Removes the messages whose publish timeout has expired, and passes them to {@code expired}.
   *
   * @return the nanoseconds until the next timeout expires; {@code Long.MAX_VALUE} for none
   */
  public long removeExpired(long now, Consumer<PendingPublish> expired) {
    long next = Long.MAX_VALUE;
    PendingPublish before = null;
    PendingPublish pending = head;
    while (pending != null) {
      PendingPublish following = pending.next;
      long left = pending.nanosLeft(now);
      if (left > 0) {
        next = Math.min(next, left);
        before = pending;
      } else if (before == null) {
        expired.accept(remove());
      } else {
        before.next = following;
        tail = following == null ? before : tail;
        expired.accept(removed(pending));
      }
      pending = following;
    }
    for (int i = delayed.size(); i > 0; i--) {
      PendingPublish resent = delayed.remove();
      long left = resent.deadlineNanos - now;
      if (left > 0) {
        next = Math.min(next, left);
        delayed.add(resent);
      } else {
        count(resent, -1);
        expired.accept(resent);
      }
    }
    return next;
  }

  private PendingPublish removed(PendingPublish pending) {
    pending.next = null;
    readyCount--;
    count(pending, -1);
    return pending;
  }

  private void count(PendingPublish pending, long sign) {
    bytes += sign * pending.bytes;
    payloadBytes += sign * pending.payloadBytes;
  }

  public void addAllTo(List<PendingPublish> into) {
    for (PendingPublish p = head; p != null; p = p.next) {
      into.add(p);
    }
    into.addAll(delayed);
  }
}
