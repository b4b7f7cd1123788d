package io.floatvalve.benchmarks.flow;

/** The ways in which an application receives messages. */
enum Handler {
  PLAIN,
  ORDERED_BY,
  ORDERED,
  BATCH,
  KEYED_BATCH,
  NON_BLOCKING,
  PULL;

  boolean isKeyed() {
    return this == ORDERED_BY || this == KEYED_BATCH;
  }

  boolean keepsOrder() {
    return isKeyed() || this == ORDERED;
  }
}
