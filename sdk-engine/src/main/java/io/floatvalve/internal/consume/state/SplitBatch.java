package io.floatvalve.internal.consume.state;

/**
 * A batch in which each message gets a call of its own. It counts how long these calls wait for a
 * rate limit, because that time does not make the handler slow. Guarded by the consumer's lock.
 */
public final class SplitBatch {
  private long waitedNanos;
  private long waitBeganNanos;
  private boolean waits;

  public void beginWait(long now) {
    waitBeganNanos = now;
    waits = true;
  }

  public void endWait(long now) {
    waitedNanos = waitedNanos(now);
    waits = false;
  }

  long waitedNanos(long now) {
    return waitedNanos + (waits ? Math.max(0, now - waitBeganNanos) : 0);
  }
}
