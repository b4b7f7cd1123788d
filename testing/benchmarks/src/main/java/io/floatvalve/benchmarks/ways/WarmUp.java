package io.floatvalve.benchmarks.ways;

import java.util.concurrent.Callable;

/** Repeats a contestant's run until the compilers of its JVM have gone quiet. */
final class WarmUp {
  /** Each run has new clients, so some code is compiled again and again. */
  private static final double QUIET_SHARE = 0.15;

  private static final int MAX_RUNS = 12;

  private WarmUp() {}

  /** Returns whether the compilers have gone quiet within the limit. */
  static boolean repeat(Callable<Result> run) throws Exception {
    for (int i = 0; i < MAX_RUNS; i++) {
      if (run.call().compilingShare() < QUIET_SHARE) {
        return true;
      }
    }
    return false;
  }
}
