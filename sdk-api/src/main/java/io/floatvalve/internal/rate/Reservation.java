package io.floatvalve.internal.rate;

import org.jspecify.annotations.Nullable;

/**
 * The turn that one publisher or consumer has reserved in a rate limit for its next message.
 *
 * <p>A reservation cannot be undone. So if its message times out or is requeued, the next message
 * takes it over where it fits. Otherwise messages that time out one after the other could use up a
 * low limit, and none would ever be sent. Not thread-safe.
 *
 * <p>A turn that has long passed is reserved again, or all who share a limit would start together
 * after a pause. That happens only once, so that a consumer that rarely polls still gets messages.
 */
final class Reservation {
  private final EvenRateLimit limit;
  private @Nullable Object message; // null if nothing is reserved
  private String partition = "";
  private long dueNanos;
  private boolean renewed;

  Reservation(EvenRateLimit limit) {
    this.limit = limit;
  }

  /** Reserves a turn unless there is one. Returns false if the caller must try again later. */
  boolean makeFor(Object next, int bytes, String nextPartition, long now) {
    boolean fits = fits(next, nextPartition);
    if (!fits || (!renewed && limit.hasExpired(now - dueNanos))) {
      long wait = limit.reserve(bytes, nextPartition);
      if (wait < 0) {
        return false;
      }
      renewed = fits;
      partition = nextPartition;
      dueNanos = now + wait;
    }
    message = next;
    return true;
  }

  private boolean fits(Object next, String nextPartition) {
    return message != null
        && (message == next || !limit.countsBytes())
        && (!limit.isByPartition() || partition.equals(nextPartition));
  }

  /** A message that waits for another limit is not late, or it would use up this one twice. */
  void postponeTo(long nanos) {
    dueNanos = nanos;
  }

  long nanosLeft(long now) {
    return dueNanos - now;
  }

  /** Must be called when the message starts. */
  void use(long now) {
    message = null;
    limit.startsLate(now - dueNanos, partition);
  }

  /** Returns whether the size of a message without a reservation would delay it for longer. */
  boolean wouldTakeLongerThan(long nanos, Object next, int bytes) {
    return message != next && limit.shortestWait(bytes) > Math.max(0, nanos);
  }
}
