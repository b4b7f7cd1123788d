package io.floatvalve.pulsar.internal.permits;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Takes the place of the map in which a Pulsar consumer assembles chunked messages, because nothing
 * else shows the chunks that it discards. Thread-safe.
 *
 * <p>The client looks up the message of each chunk. If the first chunk is missing, it removes the
 * absent key and discards the chunk. Before version 5, it then loses one permit for the whole
 * message, that of the last chunk.
 */
@SuppressWarnings("serial") // never serialised
final class IncompleteMessages extends ConcurrentHashMap<String, Object> {
  /** Lets the other chunks of a message arrive, so that it counts only once. */
  private static final long QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private final Set<Object> discarded = new HashSet<>(); // guarded by this
  private long discardedNanos; // guarded by this
  private volatile boolean seenChunks;

  @Override
  public @Nullable Object get(Object uuid) {
    seenChunks = true;
    return super.get(uuid);
  }

  @Override
  public synchronized @Nullable Object remove(Object uuid) {
    Object removed = super.remove(uuid);
    if (removed == null) {
      discarded.add(uuid);
      discardedNanos = System.nanoTime();
    }
    return removed;
  }

  boolean hasSeenChunks() {
    return seenChunks;
  }

  /** Returns how many messages were discarded, and forgets them. */
  synchronized int takeDiscarded(long nowNanos) {
    int lost = nowNanos - discardedNanos < QUIET_NANOS ? 0 : discarded.size();
    if (lost > 0) {
      discarded.clear();
    }
    return lost;
  }
}
