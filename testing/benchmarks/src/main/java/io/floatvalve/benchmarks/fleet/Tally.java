package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.library.Payloads;
import java.util.Arrays;
import java.util.BitSet;
import org.HdrHistogram.Histogram;

/** Records when each message of a run was handled. Times are seconds of the run. Thread-safe. */
final class Tally {
  private static final int PAYLOAD_BYTES = 100;
  private static final double MICROS = 1e6;

  private final FleetCase plan;
  private final double[] handledAt;
  private final BitSet attempted = new BitSet();
  private int missing;
  private int duplicates;

  Tally(FleetCase plan) {
    this.plan = plan;
    missing = plan.messages;
    handledAt = new double[plan.messages];
    Arrays.fill(handledAt, Double.NaN);
  }

  static byte[] payload(int message) {
    return Payloads.of(message, PAYLOAD_BYTES);
  }

  /** Records an attempt, and returns whether it is the first one. */
  synchronized boolean attempt(int message) {
    boolean first = !attempted.get(message);
    attempted.set(message);
    return first;
  }

  synchronized void handled(int message, double second) {
    if (Double.isNaN(handledAt[message])) {
      handledAt[message] = second;
      missing--;
    } else {
      duplicates++;
    }
  }

  synchronized int missing() {
    return missing;
  }

  /**
   * Counts each message that still waits as if it ended now, and marks the figures this affects.
   */
  synchronized Result result(double now) {
    Histogram latencies = new Histogram(3);
    double done = 0;
    long shortestWait = Long.MAX_VALUE;
    for (int message = plan.unmeasured; message < plan.messages; message++) {
      boolean waits = Double.isNaN(handledAt[message]);
      double end = waits ? now : handledAt[message];
      long micros = (long) (Math.max(0, end - plan.plannedSecond(message)) * MICROS);
      latencies.recordValue(micros);
      done = Math.max(done, end);
      if (waits) {
        shortestWait = Math.min(shortestWait, micros);
      }
    }
    return new Result(
        new Seconds(done, missing > 0),
        percentile(latencies, 50, shortestWait),
        percentile(latencies, 99, shortestWait),
        percentile(latencies, 100, shortestWait),
        duplicates,
        missing);
  }

  private static Seconds percentile(Histogram latencies, double percent, long shortestWait) {
    long micros = latencies.getValueAtPercentile(percent);
    return new Seconds(micros / MICROS, shortestWait <= micros);
  }
}
