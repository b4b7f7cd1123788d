package io.floatvalve.rabbitmq.internal.retry;

import java.util.function.LongSupplier;

/**
 * Chooses the prefetch for a retry queue, which is as high as the memory allows. The broker
 * delivers in the order of the queue and knows nothing about delays. So if the prefetch were filled
 * with retries that are due in an hour, one that is due in a second would wait behind them.
 *
 * <p>The limit is {@code maxBytes / 2 / average size}, and at most 12,000. The other half of the
 * memory is for the messages that were received before the last change. The prefetch starts at 32,
 * and grows up to eightfold whenever it is used up. For example, with 32 MiB and retries of 2 KiB,
 * it grows from 32 to 256, 2,048 and 8,192. If the retries in memory exceed {@code maxBytes}
 * anyway, the prefetch normally falls to 0 until they take at most half of it.
 */
final class RetryPrefetch {
  static final int MAX = 12_000;
  private static final int FIRST = 32;
  private static final int MAX_GROWTH = 8;

  private final LongSupplier memoryLimit;

  /** The size of the message that exceeded the memory limit, or 0. More like it may follow. */
  private long overflowBytes;

  RetryPrefetch(LongSupplier memoryLimit) {
    this.memoryLimit = memoryLimit;
  }

  void received(long messageBytes, long allBytes) {
    if (allBytes > memoryLimit.getAsLong()) {
      overflowBytes = Math.max(overflowBytes, messageBytes);
    }
  }

  void queueIsEmpty() {
    overflowBytes = 0;
  }

  /**
   * Returns the prefetch to use when the current one is used up, or 0 to receive nothing more.
   *
   * @param current 0 if there is no consumer
   * @param messages how many retries are in memory
   * @param bytes their size
   */
  int next(int current, int messages, long bytes) {
    long maxBytes = memoryLimit.getAsLong();
    if (bytes > maxBytes && current != 1) {
      return 0;
    }
    // The other half of the memory is for the messages of the previous consumer.
    long each = Math.max(1, Math.max(overflowBytes, bytes / Math.max(1, messages)));
    int fitting = (int) Math.max(1, Math.min(MAX, maxBytes / 2 / each));
    if (current == 0) {
      return bytes > maxBytes / 2 ? 0 : Math.min(FIRST, fitting);
    }
    return fitting >= Math.min(MAX, 2 * current)
        ? Math.min(fitting, MAX_GROWTH * current)
        : current;
  }
}
