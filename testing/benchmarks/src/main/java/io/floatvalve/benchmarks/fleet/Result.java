package io.floatvalve.benchmarks.fleet;

/**
 * The figures of one run. Latencies count from the planned time of publishing to the end of the
 * first successful call.
 *
 * @param duplicates how many calls succeeded for a message that was already handled
 * @param missing how many messages were never handled, not even after the measurement
 */
record Result(Seconds done, Seconds p50, Seconds p99, Seconds max, int duplicates, int missing) {
  Result withMissing(int count) {
    return new Result(done, p50, p99, max, duplicates, count);
  }
}
