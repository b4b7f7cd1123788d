package io.floatvalve.benchmarks.library;

/** How a service receives its messages. */
public enum Consuming {
  NONE(0),
  UNORDERED(16),
  ORDERED(1),
  BY_KEY(16),
  BATCHES(16),
  PULL(1);

  /** How many calls Floatvalve runs at once by default. The plain clients run as many. */
  public final int handlers;

  Consuming(int handlers) {
    this.handlers = handlers;
  }
}
