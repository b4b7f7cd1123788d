package io.floatvalve.internal.flow;

import org.jspecify.annotations.Nullable;

/**
 * Finds out whether several publishers of a connection are sending, and whether the quota of one
 * pauses them all. Thread-safe; a race only delays the answer until the next call.
 */
public final class ConnectionSharing {
  private static final long MEMORY_NANOS = 5_000_000_000L;
  private static final long PAUSE_MEMORY_NANOS = 500_000_000L;
  private static final long LIMIT_MEMORY_NANOS = 10_000_000_000L;

  private volatile @Nullable Object last;
  private volatile long lastNanos;
  private volatile long sharedUntilNanos;
  private volatile long pausedUntilNanos;
  private volatile @Nullable Object limited;
  private volatile long limitedNanos;

  public ConnectionSharing(long now) {
    sharedUntilNanos = now;
    pausedUntilNanos = now;
  }

  /** Records an answer of the broker. Returns whether no other publisher had one recently. */
  public boolean answeredAlone(Object publisher, long now) {
    Object previous = last;
    if (!publisher.equals(previous)) {
      last = publisher;
      if (previous != null) {
        sharedUntilNanos = lastNanos + MEMORY_NANOS;
      }
    }
    lastNanos = now;
    return now - sharedUntilNanos >= 0;
  }

  /** Must be called several times a second while a publisher {@linkplain Pace#isPausing pauses}. */
  public void recordPause(long now) {
    pausedUntilNanos = now + PAUSE_MEMORY_NANOS;
  }

  public boolean isPaused(long now) {
    return now - pausedUntilNanos < 0;
  }

  /** Must be called for each answer to a publisher whose limit has been found. */
  public void recordLimit(Object publisher, long now) {
    limitedNanos = now;
    limited = publisher;
  }

  /** Returns whether the limit of another publisher explains why this one is slow. */
  public boolean isLimitedByAnother(Object publisher, long now) {
    Object known = limited;
    return known != null && !known.equals(publisher) && now - limitedNanos < LIMIT_MEMORY_NANOS;
  }

  public void closed(Object publisher) {
    if (publisher.equals(limited)) {
      limited = null;
    }
    if (publisher.equals(last)) {
      last = null;
    }
  }
}
