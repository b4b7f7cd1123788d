package io.floatvalve.rabbitmq.internal.retry;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;

/**
 * The retries that the broker took back at its consumer timeout. A TTL or a delivery limit may have
 * deleted them, so those that do not arrive again must be stored anew. That duplicates those that
 * another consumer has received. The lock of the buffer guards this object.
 */
final class TimedOutRetries {
  private static final long PATIENCE_NANOS = 3_000_000_000L;

  private final RetryBuffer buffer;
  private final Map<Object, Queue<RetryMessage>> byFingerprint = new HashMap<>();

  /** The others stay in the buffer, because they are polled or being moved. */
  private final Set<RetryMessage> withheld = new LinkedHashSet<>();

  private long waitingSinceNanos;

  TimedOutRetries(RetryBuffer buffer) {
    this.buffer = buffer;
  }

  /** Waits for a message of the buffer to arrive again. */
  void add(RetryMessage message) {
    message.timedOut = true;
    if (buffer.reserve(message)) {
      buffer.remove(message);
      withheld.add(message);
    }
    expect(message);
  }

  /** Waits for messages that {@link #removeAll} has returned on another connection. */
  void addFromLostConnection(List<RetryMessage> messages) {
    withheld.addAll(messages);
    messages.forEach(this::expect);
  }

  private void expect(RetryMessage message) {
    byFingerprint.computeIfAbsent(message.fingerprint(), key -> new ArrayDeque<>(1)).add(message);
    waitLonger();
  }

  void received(RetryMessage message) {
    if (!byFingerprint.isEmpty() && message.redelivered()) {
      Queue<RetryMessage> same = byFingerprint.get(message.fingerprint());
      RetryMessage earlier = same == null ? null : same.poll();
      if (earlier != null) {
        withheld.remove(earlier);
        buffer.remove(earlier);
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

  /** Takes the missing messages for deleted, and lets them wait in the buffer. */
  void stopWaiting() {
    withheld.forEach(buffer::add);
    withheld.clear();
    byFingerprint.clear();
  }

  /** Removes and returns the messages that may exist only in this process. */
  List<RetryMessage> removeAll() {
    stopWaiting();
    List<RetryMessage> all = buffer.select(each -> each.timedOut);
    all.forEach(buffer::remove);
    return all;
  }
}
