package io.floatvalve.benchmarks.ways;

import java.util.List;
import java.util.Map;

/**
 * What a contestant reports about one run.
 *
 * @param messages those of the measured part, which has lasted {@code seconds}
 * @param rateWithTheStart the messages per second of the whole run
 * @param compilingShare the time of the JVM's compilers, as a share of the time of the whole run
 * @param counts how many messages were finished after each {@link #STEP_MILLIS} of the whole run
 */
record Result(
    int messages,
    double seconds,
    double rateWithTheStart,
    double compilingShare,
    Map<String, Long> cpuNanosByThread,
    List<Integer> counts) {
  static final int STEP_MILLIS = 250;

  private static final int STEPS_OF_A_SECOND = 1_000 / STEP_MILLIS;

  double rate() {
    return messages / seconds;
  }

  double cpuMicrosPerMessage() {
    return cpuNanosByThread.values().stream().mapToLong(Long::longValue).sum() / 1e3 / messages;
  }

  /** Returns when the first second with at least this rate began, or infinity if none had it. */
  double secondsUntil(double rate) {
    for (int step = 0; step + STEPS_OF_A_SECOND < counts.size(); step++) {
      if (counts.get(step + STEPS_OF_A_SECOND) - counts.get(step) >= rate) {
        return step * STEP_MILLIS / 1e3;
      }
    }
    return Double.POSITIVE_INFINITY;
  }

  double wholeSeconds() {
    return (counts.size() - 1) * STEP_MILLIS / 1e3;
  }
}
