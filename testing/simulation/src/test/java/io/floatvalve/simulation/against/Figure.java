package io.floatvalve.simulation.against;

/**
 * What is measured in a run. Less is always better, and an earlier figure matters more than all
 * later ones.
 */
enum Figure {
  /** The version lacks a method that the service calls, or rejects its settings. */
  REJECTED("rejected", 0),
  /** The run has thrown, has not ended, or has left a thread behind. */
  FAILED_RUN("failed runs", 0),
  /** Confirmed or acknowledged, but neither stored nor handled. */
  LOST("lost", 0),
  OVERTAKEN("overtaken", 0),
  /** Good messages among the dead letters. */
  DEAD("dead", 0),
  /** Good messages that are not handled, or have no outcome, 20 minutes after the last one. */
  STUCK("stuck", 0),
  UNCONFIRMED("unconfirmed", 5),
  DUPLICATES("duplicates", 5),
  /** The most messages in ten periods of a rate limit, beyond that limit and one batch. */
  OVER_THE_LIMIT("over the limit", 1),
  /** Seconds from storing a good message until it is handled. */
  WAIT_P50("p50", 0.5),
  WAIT_P95("p95", 1),
  /** Seconds from the time at which a message should be published until its confirm. */
  CONFIRM_P50("confirm p50", 0.01),
  CONFIRM_P95("confirm p95", 0.02),
  /** The most messages in one period of a rate limit, or that limit if it is higher. */
  BUSIEST_PERIOD("busiest period", 2),
  CALLS("calls", 50),
  /** How many of the 80 readings of {@code health()} had a finding, if nothing is broken. */
  FINDINGS("findings", 4);

  private static final double FACTOR = 1.5;

  final String label;
  private final double margin;

  Figure(String label, double margin) {
    this.label = label;
    this.margin = margin;
  }

  /** In a figure without a margin, each message counts. */
  boolean isClearlyHigher(double value, double other) {
    return value > (margin == 0 ? other : FACTOR * other + margin);
  }
}
