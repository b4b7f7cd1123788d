package io.floatvalve.internal.flow;

/**
 * Estimates the payload size of the next messages, to convert a memory limit in bytes into a
 * prefetch in messages.
 *
 * <p>The estimate errs on the large side: it rises at once to the size of a larger message, and
 * moves only 2 % of the way towards a smaller one. For example, after one message of 1 MiB, 32
 * messages fit into 32 MiB. It takes about 35 tiny messages to double that number.
 */
final class MessageSize {
  private static final double FALL = 0.02;

  private static final long ASSUMED_BYTES = 1 << 20;

  private double bytes;

  /** Returns how many messages of unknown size fit into {@code budget} bytes; at least 1. */
  static int maxMessagesOfUnknownSize(long budget) {
    return (int) Math.max(1, Math.min(Integer.MAX_VALUE, budget / ASSUMED_BYTES));
  }

  void record(int size) {
    bytes = size > bytes ? size : bytes + (size - bytes) * FALL;
  }

  /**
   * Returns how many messages of the recorded size fit into {@code budget} bytes; from 1 to {@code
   * max}.
   */
  int maxMessages(long budget, int max) {
    if (bytes < 1) {
      return max; // there was no message yet, or all payloads were empty
    }
    return (int) Math.max(1, Math.min(max, budget / bytes));
  }
}
