package io.floatvalve.benchmarks.fleet;

import java.util.Locale;

/**
 * A measured time.
 *
 * @param atLeast whether the run was cut off, so that the real time is longer
 */
record Seconds(double value, boolean atLeast) {
  @Override
  public String toString() {
    String format = value < 1 ? "%.2f" : "%.1f";
    return (atLeast ? "> " : "") + String.format(Locale.ROOT, format, value);
  }
}
