package io.floatvalve.rabbitmq.internal.deadletter;

import io.floatvalve.internal.flow.MoveWindow;

/**
 * How many dead letters a reader takes before it settles them. A large batch saves round trips, but
 * its messages are requeued or repeated after a kill. So it begins with one message, and grows
 * until the application needs twice as long for it as the broker.
 *
 * <p>For example, a replay takes 1, 4, 16, 64, 256 and then 1,000 small messages, or 40 of 200 KB.
 * With an action that needs a second, it takes one at a time. Not thread-safe.
 */
final class BatchSize {
  static final int MAX_BYTES = 8 << 20;
  private static final int GROWTH = 4;

  private int size = 1;
  private long fitting;

  int get() {
    return size;
  }

  /** Returns whether the batches are full, and two of them together stay within the bytes. */
  boolean allowsTwoAtOnce() {
    return size == MoveWindow.MAX && fitting >= 2L * size;
  }

  /** Takes the messages and bytes of a finished batch, and the time that each side has needed. */
  void record(int count, long bytes, long brokerNanos, long applicationNanos) {
    if (count > 0) {
      long balanced = 2 * brokerNanos * count / Math.max(1, applicationNanos);
      long wanted = Math.min(balanced, (long) GROWTH * size);
      fitting = (long) MAX_BYTES * count / Math.max(1, bytes);
      size = (int) Math.max(1, Math.min(MoveWindow.MAX, Math.min(wanted, fitting)));
    }
  }
}
