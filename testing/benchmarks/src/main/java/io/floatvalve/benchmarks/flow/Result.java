package io.floatvalve.benchmarks.flow;

import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The result of one run.
 *
 * @param progress the share of the timed messages that were handled; below 1 if the run was cut off
 * @param held the most messages that one consumer had in its process at a sample
 * @param repeated how often a handled message was handled again
 */
record Result(
    double elapsedSeconds,
    double progress,
    int held,
    int repeated,
    Set<String> findings,
    List<String> violations) {
  static Result failed(Exception cause) {
    return new Result(1, 0, 0, 0, Set.of(), List.of(cause.toString()));
  }

  /**
   * Returns the time for all messages at the speed of this run. It is infinite without progress.
   */
  double seconds() {
    return elapsedSeconds / progress;
  }

  String time() {
    return progress == 0
        ? "stuck"
        : String.format(Locale.ROOT, progress < 1 ? "~%.1f" : "%.2f", seconds());
  }
}
