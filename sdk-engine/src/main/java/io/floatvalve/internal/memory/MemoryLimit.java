package io.floatvalve.internal.memory;

import io.floatvalve.internal.base.Bounds;

/**
 * The {@code memoryLimit} of a publisher or consumer.
 *
 * @param bytes the limit in this process
 * @param unscaled the limit with a large heap, for decisions that must not depend on the heap
 * @param isDefault whether the {@link HeapBudget} may change it
 */
public record MemoryLimit(long bytes, long unscaled, boolean isDefault) {
  private static final long GIB = 1L << 30;

  /** Some collectors report up to a ninth less than {@code -Xmx}. */
  private static final long LARGE_HEAP = GIB / 8 * 7;

  /** Returns a limit that the application has set. */
  public static MemoryLimit of(long bytes) {
    return new MemoryLimit(Bounds.within("memoryLimit", bytes, 1, 1L << 40), bytes, false);
  }

  /** Returns the default of a publisher. */
  public static MemoryLimit shared(long bytes) {
    return new MemoryLimit(bytes, bytes, true);
  }

  /**
   * Returns the default of a consumer. It is meant for a heap of 1 GiB, and shrinks in proportion
   * to a smaller one. For example, 32 MiB become 4 MiB in a heap of 128 MiB.
   */
  public static MemoryLimit scaled(long unscaled, long heap) {
    return new MemoryLimit(heap >= LARGE_HEAP ? unscaled : unscaled * heap / GIB, unscaled, true);
  }
}
