package io.floatvalve.jdbc.internal.inbox;

import java.util.OptionalInt;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the inbox handlers of one outbox from holding all connections of its pool. Otherwise,
 * handlers that need a second connection for a moment would wait for each other until the pool's
 * timeout, and so would the rest of the application. With a pool of 10, at most 8 handlers run.
 * Thread-safe.
 */
public final class ConnectionLimit {
  private static final int SPARE_CONNECTIONS = 2;

  private volatile Supplier<OptionalInt> poolSize = OptionalInt::empty;
  private volatile @Nullable Semaphore permits;

  /** Must be called before the first handler runs. The pool is asked only once it has started. */
  public void setPoolSize(Supplier<OptionalInt> size) {
    poolSize = size;
  }

  Semaphore permits() {
    Semaphore known = permits;
    return known == null ? create(poolSize.get().orElse(Integer.MAX_VALUE)) : known;
  }

  private synchronized Semaphore create(int connections) {
    if (permits == null) {
      permits = new Semaphore(Math.max(1, connections - SPARE_CONNECTIONS), /* fair= */ true);
    }
    return permits;
  }
}
