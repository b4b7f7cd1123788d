package io.floatvalve.benchmarks.flow;

/** What happens to the consumer during a run. */
enum Situation {
  FIRST_START,
  RESTART,
  LOST_CONNECTION,
  SECOND_CONSUMER,
  ROUND_TRIP;

  /** The share of the messages after which a consumer restarts, is disconnected or joins. */
  static final double AFTER = 0.25;

  boolean needsProxy() {
    return this == LOST_CONNECTION || this == ROUND_TRIP;
  }
}
