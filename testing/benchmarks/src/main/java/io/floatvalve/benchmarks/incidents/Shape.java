package io.floatvalve.benchmarks.incidents;

/**
 * The size of a run. Each instance has four handlers, and the calls are so long that the load is
 * the same.
 */
enum Shape {
  SINGLE(1, 27_000, 43_000, 75_000, 0.15),
  LONG(1, 65_000, 125_000, 180_000, 0.5),
  FLEET(3, 65_000, 125_000, 180_000, 0.5);

  final int instances;
  final int fromMillis;
  final int toMillis;
  final int endMillis;
  final double spread;

  Shape(int instances, int fromMillis, int toMillis, int endMillis, double spread) {
    this.instances = instances;
    this.fromMillis = fromMillis;
    this.toMillis = toMillis;
    this.endMillis = endMillis;
    this.spread = spread;
  }

  boolean isIncident(double millis) {
    return millis >= fromMillis && millis < toMillis;
  }
}
