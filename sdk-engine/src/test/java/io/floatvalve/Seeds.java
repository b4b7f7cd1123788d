package io.floatvalve;

import java.util.stream.LongStream;

/**
 * The seeds of tests with random input. By default, every run uses the same few seeds. With {@code
 * -Dfloatvalve.longSearch=true}, it uses a hundred times as many. To repeat a failed test, set
 * {@code -Dfloatvalve.seed=N} to the seed in the name of the test.
 */
public final class Seeds {
  private Seeds() {}

  /** Returns the seeds from 1 to {@code count}, unless a system property requests others. */
  public static LongStream of(int count) {
    Long one = Long.getLong("floatvalve.seed");
    if (one != null) {
      return LongStream.of(one);
    }
    boolean longSearch = Boolean.getBoolean("floatvalve.longSearch");
    return LongStream.rangeClosed(1, longSearch ? count * 100L : count);
  }
}
