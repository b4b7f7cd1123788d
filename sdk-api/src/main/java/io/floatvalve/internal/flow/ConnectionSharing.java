package io.floatvalve.internal.flow;

import org.jspecify.annotations.Nullable;

/**
 * Finds out whether several publishers of a connection are sending, and whether the quota of one
 * pauses them all. Thread-safe; a race only delays the answer until the next call.
 */
public final class ConnectionSharing {
  private static final long MEMORY_NANOS = 5_000_000_000L;
  private static final long PAUSE_MEMORY_NANOS = 500_000_000L;

  private volatile @Nullable Object last;
  private volatile long lastNanos;
  private volatile long sharedUntilNanos;
  private volatile long pausedUntilNanos;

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

  public void closed(Object publisher) {
    if (publisher.equals(last)) {
      last = null;
    }
  }
}
