package io.floatvalve.internal.util;

/**
 * The {@code memoryLimit} of a publisher or consumer. A default is meant for a heap of 1 GiB, and
 * shrinks in proportion to a smaller one. For example, 32 MiB become 4 MiB in a heap of 128 MiB.
 *
 * @param bytes the limit in this process
 * @param unscaled the limit with a large heap, for decisions that must not depend on the heap
 */
public record MemoryLimit(long bytes, long unscaled) {
  private static final long GIB = 1L << 30;

  /** Some collectors report up to a ninth less than {@code -Xmx}. */
  private static final long LARGE_HEAP = GIB / 8 * 7;

  /** Returns a limit that the application has set. */
  public static MemoryLimit of(long bytes) {
    return new MemoryLimit(Bounds.within("memoryLimit", bytes, 1, 1L << 40), bytes);
  }

  /** Returns a default for a heap of this many bytes. */
  public static MemoryLimit scaled(long unscaled, long heap) {
    return new MemoryLimit(heap >= LARGE_HEAP ? unscaled : unscaled * heap / GIB, unscaled);
  }

  /**
   * Returns whether a message fits beside others. The last one may exceed a scaled limit, so that a
   * large message need not wait until it is the only one.
   */
  public boolean fits(long usedBytes, long messageBytes) {
    return usedBytes <= bytes && usedBytes + messageBytes <= unscaled;
  }
}
