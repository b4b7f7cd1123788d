package io.floatvalve.pulsar.internal.permits;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the place of the map in which a Pulsar consumer assembles chunked messages, because nothing
 * else shows the chunks that it discards. Thread-safe.
 *
 * <p>The client looks up the message of each chunk. If the first chunk is missing, it removes the
 * absent key and discards the chunk. Before version 4.2.5, it then loses one permit for the whole
 * message, that of the last chunk.
 *
 * <p>The client reserves the whole size of a message at its first chunk, and a publisher that dies
 * leaves such a message incomplete. The client's own limit of ten is switched off, because it also
 * drops good messages. Instead, this class drops the oldest while more than ten take more memory
 * than three quarters of the heap's size, which is also the default limit of direct memory. It
 * waits that long because the dropped messages may be good ones whose chunks are still arriving. As
 * with the client's limit, they stay unacknowledged, and come again after a reconnect.
 */
@SuppressWarnings("serial") // never serialised
final class IncompleteMessages extends ConcurrentHashMap<String, Object> {
  /** Lets the other chunks of a message arrive, so that it counts only once. */
  private static final long QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final int ALWAYS_KEPT = 10;
  private static final long MAX_BYTES = Runtime.getRuntime().maxMemory() / 4 * 3;
  private static final Logger LOG = LoggerFactory.getLogger(IncompleteMessages.class);

  /** The internal parts of the Pulsar consumer that assemble the messages. */
  interface Client {
    int reservedBytes(Object message) throws ReflectiveOperationException;

    /** Returns whether the application has set {@code maxPendingChunkedMessage}. */
    boolean hasOwnLimit() throws ReflectiveOperationException;

    void dropOldest() throws ReflectiveOperationException;
  }

  private final String topic;
  private final Client client;
  private final Set<Object> discarded = new HashSet<>(); // guarded by this
  private long discardedNanos; // guarded by this
  private volatile boolean seenChunks;
  private volatile boolean warned;

  IncompleteMessages(String topic, Client client) {
    this.topic = topic;
    this.client = client;
  }

  /** The client calls this on its network thread for each first chunk. */
  @Override
  public Object computeIfAbsent(String uuid, Function<? super String, ?> create) {
    try {
      for (int left = size(); left >= ALWAYS_KEPT && exceedsMemory(); left--) {
        client.dropOldest();
        warnOnce();
      }
    } catch (ReflectiveOperationException | RuntimeException e) {
      LOG.debug("this version of Pulsar's client cannot drop an incomplete message", e);
    }
    return super.computeIfAbsent(uuid, create);
  }

  private boolean exceedsMemory() throws ReflectiveOperationException {
    long bytes = 0;
    for (Object message : values()) {
      bytes += client.reservedBytes(message);
    }
    return bytes > MAX_BYTES && !client.hasOwnLimit();
  }

  private void warnOnce() {
    if (!warned) {
      warned = true;
      LOG.warn(
          "{}: incomplete chunked messages take too much memory, so the oldest are dropped until the"
              + " next reconnect. Look for publishers that fail in the middle of a message",
          topic);
    }
  }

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
