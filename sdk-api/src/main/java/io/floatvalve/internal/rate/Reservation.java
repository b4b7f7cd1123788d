package io.floatvalve.internal.rate;

import java.util.HashMap;
import java.util.Map;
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
  private final Map<String, Long> inOpenBatch = new HashMap<>(); // by partition
  private @Nullable Object message; // null if nothing is reserved
  private int bytes;
  private String partition = "";
  private long dueNanos;
  private boolean renewed;

  Reservation(EvenRateLimit limit) {
    this.limit = limit;
  }

  /** Reserves a turn unless there is one. Returns false if the caller must try again later. */
  boolean makeFor(Object next, int nextBytes, String nextPartition, long now) {
    boolean fits = fits(next, nextPartition);
    if (!fits || (!renewed && limit.hasExpired(now - dueNanos))) {
      long wait = limit.reserve(nextBytes, nextPartition);
      if (wait < 0) {
        return false;
      }
      renewed = fits;
      partition = nextPartition;
      dueNanos = now + wait;
    }
    message = next;
    bytes = nextBytes;
    return true;
  }

  private boolean fits(Object next, String nextPartition) {
    return message != null
        && (message == next || !limit.countsBytes())
        && (!limit.isByPartition() || partition.equals(nextPartition));
  }

  /** A message that waits for another limit is not late, or it would use up this one twice. */
  void postponeTo(long nanos) {
    dueNanos = nanos - dueNanos > 0 ? nanos : dueNanos;
  }

  /**
   * Returns how long the message must wait. It may start {@code earlyNanos} before its turn, if the
   * last period has space for it.
   */
  long nanosLeft(long earlyNanos, long now) {
    long left = dueNanos - now;
    long early = Math.min(earlyNanos, limit.longestEarlyNanos());
    return left <= 0 || early == 0
        ? left
        : Math.max(left - early, Math.min(left, nanosUntilSpace(now)));
  }

  /** See {@link RateLimits#nanosUntilSpace}. */
  long nanosUntilSpace(long openedNanos, long earlyNanos, long now) {
    long early = Math.min(earlyNanos, limit.longestEarlyNanos());
    long wait = nanosUntilSpace(now);
    return dueNanos - now <= early && now + wait - openedNanos < early ? wait : 0;
  }

  private long nanosUntilSpace(long now) {
    long batch = inOpenBatch.getOrDefault(lane(), 0L) + limit.amountOf(bytes);
    return limit.nanosUntilSpace(batch, partition, now);
  }

  private String lane() {
    return limit.isByPartition() ? partition : "";
  }

  boolean isLowerThan(Reservation other, int nextBytes) {
    return limit.secondsFor(nextBytes) > other.limit.secondsFor(nextBytes);
  }

  /** Must be called when the message starts, or joins a batch. */
  void use(boolean ofBatches, long now) {
    message = null;
    limit.startsLate(now - dueNanos, partition);
    if (ofBatches) {
      inOpenBatch.merge(lane(), (long) limit.amountOf(bytes), Long::sum);
    } else {
      limit.countStart(limit.amountOf(bytes), partition, false, now);
    }
  }

  void batchStarts(long now) {
    inOpenBatch.forEach((lane, amount) -> limit.countStart(amount, lane, true, now));
    inOpenBatch.clear();
  }

  /** Returns whether the size of a message without a reservation would delay it for longer. */
  boolean wouldTakeLongerThan(long nanos, Object next, int nextBytes) {
    return message != next && limit.shortestWait(nextBytes) > Math.max(0, nanos);
  }
}
