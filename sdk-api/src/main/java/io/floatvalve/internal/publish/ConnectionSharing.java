package io.floatvalve.internal.publish;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether several publishers of a connection are sending. Thread-safe; a race only delays
 * the answer until the next call.
 */
final class ConnectionSharing {
  private static final long MEMORY_NANOS = TimeUnit.SECONDS.toNanos(5);

  private volatile @Nullable Object last;
  private volatile long lastNanos;
  private volatile long sharedUntilNanos;

  ConnectionSharing(long now) {
    sharedUntilNanos = now;
  }

  /** Records an answer of the broker. Returns whether no other publisher had one recently. */
  boolean answeredAlone(Object publisher, long now) {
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

  void closed(Object publisher) {
    if (publisher.equals(last)) {
      last = null;
    }
  }
}
