package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.util.MessageBytes;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pulsar.client.api.Message;
import org.jspecify.annotations.Nullable;

/**
 * Limits the bytes in a long receive queue, because permits count only messages, and cannot be
 * taken back. Beyond the limit, the queue holds one and the same message in place of each that
 * arrives, so its consumer must be replaced. Thread-safe.
 */
final class ReadAheadLimit {
  private final long maxBytes;
  private final AtomicLong queuedBytes = new AtomicLong();
  private volatile @Nullable Message<byte[]> placeholder;

  ReadAheadLimit(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Returns what to add to the queue. Called by one thread of Pulsar's client. */
  Message<byte[]> admit(Message<byte[]> message) {
    if (placeholder == null && queuedBytes.addAndGet(bytesOf(message)) > maxBytes) {
      placeholder = message;
    }
    Message<byte[]> replacement = placeholder;
    return replacement == null ? message : replacement;
  }

  void release(Message<byte[]> message) {
    queuedBytes.addAndGet(-bytesOf(message));
  }

  boolean isExceeded() {
    return placeholder != null;
  }

  private static long bytesOf(Message<byte[]> message) {
    return message.size() + MessageBytes.ofHeaders(message.getProperties());
  }
}
