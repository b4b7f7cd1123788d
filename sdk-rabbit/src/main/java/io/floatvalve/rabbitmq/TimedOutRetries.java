package io.floatvalve.rabbitmq;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;

/**
 * The retries that the broker took back at its consumer timeout. A TTL or a delivery limit may have
 * deleted them, so those that do not arrive again must be stored anew. That duplicates those that
 * another consumer has received. Not thread-safe.
 */
final class TimedOutRetries {
  private static final long PATIENCE_NANOS = 3_000_000_000L;

  private final Map<Object, Queue<RetryMessage>> byFingerprint = new HashMap<>();
  private long waitingSinceNanos;

  void add(RetryMessage message) {
    byFingerprint.computeIfAbsent(message.fingerprint(), key -> new ArrayDeque<>(1)).add(message);
    waitLonger();
  }

  void received(RetryMessage message) {
    if (!byFingerprint.isEmpty() && message.redelivered()) {
      Queue<RetryMessage> same = byFingerprint.get(message.fingerprint());
      if (same != null && same.poll() != null) {
        waitLonger();
      }
    }
  }

  void waitLonger() {
    waitingSinceNanos = System.nanoTime();
  }

  boolean isOverdue() {
    return !byFingerprint.isEmpty() && System.nanoTime() - waitingSinceNanos > PATIENCE_NANOS;
  }

  void moveTo(RetryBuffer buffer) {
    byFingerprint.values().forEach(same -> same.forEach(buffer::add));
    byFingerprint.clear();
  }
}
