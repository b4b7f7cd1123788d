package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;

/**
 * A program that is timed: a way to use Floatvalve, or a peer.
 *
 * @param title its name in the table, if it is a baseline
 */
record Contestant(String title, Run run, Leaves leaves) {
  /** Does the work of a trial, and throws if messages are missing. */
  interface Run {
    Progress on(Trial trial) throws Exception;
  }

  /** What a plain client must find on the broker after a run. */
  enum Leaves {
    ONLY_ITS_COUNT,
    ALL_IN_THE_QUEUE,
    ALL_IN_THE_TARGET,
    NONE_IN_THE_TARGET,
    ALL_REPLAYED
  }

  Contestant(String title, Run run) {
    this(title, run, Leaves.ONLY_ITS_COUNT);
  }

  Contestant leaving(Leaves expected) {
    return new Contestant(title, run, expected);
  }
}
