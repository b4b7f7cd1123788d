package io.floatvalve.benchmarks.outbox;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.util.BitSet;
import org.HdrHistogram.Histogram;

/** Judges the messages of one trial, in the order in which they have arrived. Thread-safe. */
final class Arrivals {
  static final int MAX_KEYS = 1_024;
  private static final int HEADER_BYTES = 80;

  private final long trial = System.nanoTime();
  private final BitSet seen = new BitSet();
  private final int[] highest = new int[MAX_KEYS];
  private final Histogram latencies = new Histogram(3);
  private int count;
  private int reordered;
  private int duplicates;
  private int awaited;
  private long firstNanos;

  long trial() {
    return trial;
  }

  synchronized void accept(byte[] payload) {
    long now = System.nanoTime();
    String[] fields =
        new String(payload, 0, Math.min(payload.length, HEADER_BYTES), US_ASCII).split(" ");
    if (Long.parseLong(fields[0]) != trial) {
      return;
    }
    int key = Integer.parseInt(fields[1]);
    int number = Integer.parseInt(fields[2]);
    if (seen.get(number)) {
      duplicates++;
      return;
    }
    seen.set(number);
    if (number < highest[key]) {
      reordered++;
    }
    highest[key] = Math.max(highest[key], number);
    latencies.recordValue(now - Long.parseLong(fields[3]));
    if (count == 0) {
      firstNanos = now;
    }
    if (++count == awaited) {
      notifyAll();
    }
  }

  /** Waits for this many different messages, at most until the deadline. Returns their count. */
  synchronized int await(int expected, long deadlineNanos) throws InterruptedException {
    awaited = expected;
    while (count < expected && deadlineNanos - System.nanoTime() > 0) {
      NANOSECONDS.timedWait(this, deadlineNanos - System.nanoTime());
    }
    return count;
  }

  synchronized double millisUntilFirst(long startNanos) {
    return count == 0 ? Double.POSITIVE_INFINITY : (firstNanos - startNanos) / 1e6;
  }

  synchronized int count() {
    return count;
  }

  /** Returns how many messages have arrived after a later one of their key. */
  synchronized int reordered() {
    return reordered;
  }

  synchronized int duplicates() {
    return duplicates;
  }

  /** Returns a percentile of all sent messages, which is infinite if too few have arrived. */
  synchronized double latencyMillis(double percentile, int sent) {
    double amongArrived = percentile * sent / count;
    return amongArrived > 100
        ? Double.POSITIVE_INFINITY
        : latencies.getValueAtPercentile(amongArrived) / 1e6;
  }
}
