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
  private final boolean ofBatches;
  private final Map<String, Long> inOpenBatch = new HashMap<>(); // by partition
  private @Nullable Object message; // null if nothing is reserved
  private int bytes;
  private String partition = "";
  private long dueNanos;
  private boolean renewed;
  private boolean lacksSpace; // so its turn was postponed
  private boolean batchIsBurst;

  Reservation(EvenRateLimit limit, boolean ofBatches) {
    this.limit = limit;
    this.ofBatches = ofBatches;
  }

  /**
   * Reserves a turn unless there is one. Returns false if the caller must try again later.
   *
   * @param missedNanos for how long its batch has missed turns: see {@link UnusedTurns}
   */
  boolean makeFor(Object next, int nextBytes, String nextPartition, long missedNanos, long now) {
    boolean fits = fits(next, nextPartition);
    if (!fits || (!renewed && limit.hasExpired(now - dueNanos))) {
      UnusedTurns unused = limit.unusedTurns(nextPartition);
      long amount = limit.amountOf(nextBytes);
      long batch = ofBatches ? inOpenBatch.getOrDefault(lane(nextPartition), 0L) + amount : 0;
      if (fits) {
        unused.giveBack(amount);
      }
      long wait = 0;
      if (missedNanos > 0 && batch <= limit.count() && unused.take(amount, missedNanos, now)) {
        batchIsBurst = true;
      } else {
        wait = limit.reserve(nextBytes, nextPartition);
        if (wait < 0) {
          return false;
        }
        unused.reserve(amount, now);
      }
      // This is asked only once, or others who keep the period full would stop the batches.
      long untilSpace = ofBatches ? unused.nanosUntilSpace(batch, now) : 0;
      lacksSpace = untilSpace > wait && batch <= limit.count();
      renewed = fits;
      partition = nextPartition;
      dueNanos = now + Math.max(wait, untilSpace);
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

  long nanosLeft(long now) {
    return dueNanos - now;
  }

  /** Returns whether the message waits for space in the last period, and not for a turn. */
  boolean lacksSpace() {
    return lacksSpace;
  }

  private String lane(String ofPartition) {
    return limit.isByPartition() ? ofPartition : "";
  }

  boolean isLowerThan(Reservation other, int nextBytes) {
    return limit.secondsFor(nextBytes) > other.limit.secondsFor(nextBytes);
  }

  /** Must be called when the message starts, or joins a batch. */
  void use(long now) {
    message = null;
    limit.startsLate(now - dueNanos, partition);
    if (ofBatches) {
      inOpenBatch.merge(lane(partition), (long) limit.amountOf(bytes), Long::sum);
    } else {
      limit.unusedTurns(partition).countStart(limit.amountOf(bytes), false, now);
    }
  }

  void batchStarts(long now) {
    inOpenBatch.forEach(
        (lane, amount) -> limit.unusedTurns(lane).countStart(amount, batchIsBurst, now));
    inOpenBatch.clear();
    batchIsBurst = false;
  }

  /** Returns whether the size of a message without a reservation would delay it for longer. */
  boolean wouldTakeLongerThan(long nanos, Object next, int nextBytes) {
    return message != next && limit.shortestWait(nextBytes) > Math.max(0, nanos);
  }
}
