package io.floatvalve.internal.flow;

/** Times in nanoseconds, as the rules take them. */
final class SimulatedTime {
  static final long MILLI = 1_000_000;
  static final long SECOND = 1_000 * MILLI;

  /** {@link System#nanoTime} does not begin at 0, so no rule may rely on that. */
  static final long START = 1_000_000 * SECOND;

  private SimulatedTime() {}
}
