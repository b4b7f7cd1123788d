package io.floatvalve.internal.util;

/**
 * Decides how many dead letters a replay publishes before it waits for their confirms. A small
 * batch means few duplicates if the replay is killed. A large one keeps up the rate when confirms
 * are late. So the size depends on how long the replay has waited for the last batch:
 *
 * <pre>
 * up to 100 ms   the size moves towards 25: up by one, or down by half
 * longer         size × min(2, 6 s ÷ wait), at most 1,000
 * </pre>
 *
 * <p>For example, if confirms take a second, the batches have 25, 50, 100 and at last 1,000
 * messages. Under a quota of 10 messages a second, they stay near 60, which is what the broker
 * confirms in 6 seconds. A quick confirm allows only one more message, because Pulsar confirms
 * everything that it has received, and only then pauses until the quota has recovered.
 */
public final class ReplayBatchSize {
  /** The size on a broker that confirms quickly. */
  public static final int USUAL = 25;

  public static final int MAX = 1_000;

  private static final long QUICK_NANOS = 100_000_000;
  private static final double TARGET_NANOS = 6e9;

  private final int min;
  private int size;

  /** Starts with the smallest size. */
  public ReplayBatchSize(int min) {
    this.min = min;
    this.size = min;
  }

  public int get() {
    return size;
  }

  /**
   * Must be called after each wait for confirms. A batch that was not full, for example because of
   * a rate limit, changes the size only if it took too long.
   */
  public void record(int sent, long waitNanos) {
    if (sent < size && waitNanos <= TARGET_NANOS) {
      return;
    }
    if (waitNanos <= QUICK_NANOS) {
      size = size < USUAL ? size + 1 : Math.max(USUAL, size / 2);
    } else {
      long scaled = Math.round(sent * Math.min(2, TARGET_NANOS / waitNanos));
      size = (int) Math.max(min, Math.min(MAX, scaled));
    }
  }
}
