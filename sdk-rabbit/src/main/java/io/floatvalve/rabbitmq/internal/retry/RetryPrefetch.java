package io.floatvalve.rabbitmq.internal.retry;

/**
 * Chooses the prefetch for a retry queue. It is as high as the memory allows, because the broker
 * delivers in the order of the queue: a long delay blocks the shorter ones beyond the prefetch.
 */
final class RetryPrefetch {
  static final int MAX = 12_000;
  private static final int FIRST = 32;
  private static final int MAX_GROWTH = 8;

  private final long maxBytes;

  /** The size of the message that exceeded the memory limit, or 0. More like it may follow. */
  private long overflowBytes;

  RetryPrefetch(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  void received(long messageBytes, long allBytes) {
    if (allBytes > maxBytes) {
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
   * @param messages how many retries are in this process
   * @param bytes their size
   */
  int next(int current, int messages, long bytes) {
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
