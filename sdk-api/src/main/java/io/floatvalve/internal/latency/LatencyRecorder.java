package io.floatvalve.internal.latency;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * Records the latencies of one stage, such as the time from sending a message to its confirm. It
 * uses the buckets of an HdrHistogram, but allocates them only when they are needed, so that an
 * idle publisher or consumer takes little memory.
 *
 * <p>The error of a recorded latency is at most 1 % or 1 µs. Latencies above 30 days are recorded
 * as 30 days. Negative latencies, which occur if the clocks of two machines differ, are ignored.
 */
public final class LatencyRecorder {
  private static final int GROUPS = Buckets.of(Buckets.HIGHEST_NANOS) / Buckets.GROUP_SIZE + 1;

  private final String name;
  private final Lock lock;

  // Guarded by `lock`. A snapshot moves these counts to `total`, so an idle recorder has none.
  private long @Nullable [] @Nullable [] groups;

  private Distribution total = Distribution.EMPTY; // guarded by the lock of this object

  /**
   * Creates a recorder without latencies.
   *
   * @param lock the lock that callers of {@link #record} hold
   */
  public LatencyRecorder(String name, Lock lock) {
    this.name = name;
    this.lock = lock;
  }

  /** Records a latency in nanoseconds. Caller must hold the lock. */
  public void record(long nanos) {
    if (nanos < 0) {
      return;
    }
    int bucket = Buckets.of(nanos);
    countsOf(bucket >> Buckets.GROUP_BITS)[bucket & (Buckets.GROUP_SIZE - 1)]++;
  }

  private long[] countsOf(int group) {
    if (groups == null) {
      groups = new long[GROUPS][];
    }
    long[] counts = groups[group];
    if (counts == null) {
      counts = new long[Buckets.GROUP_SIZE];
      groups[group] = counts;
    }
    return counts;
  }

  /**
   * Returns the latencies of several stages. Stages without latencies are omitted. Caller must not
   * hold the lock.
   */
  public static LatencySnapshot snapshot(Iterable<LatencyRecorder> recorders) {
    Map<String, Distribution> stages = new LinkedHashMap<>();
    for (LatencyRecorder each : recorders) {
      Distribution stage = each.stage();
      if (stage.count() > 0) {
        stages.put(each.name, stage);
      }
    }
    return new LatencySnapshot(stages);
  }

  private synchronized Distribution stage() {
    long @Nullable [] @Nullable [] added;
    lock.lock();
    try {
      added = groups;
      groups = null;
    } finally {
      lock.unlock();
    }
    if (added != null) {
      total = total.plus(pack(added));
    }
    return total;
  }

  private static Distribution pack(long[] @Nullable [] added) {
    var packed = new PackedCounts.Writer(0);
    for (int group = 0; group < GROUPS; group++) {
      long[] counts = added[group];
      for (int i = 0; counts != null && i < counts.length; i++) {
        packed.add(group * Buckets.GROUP_SIZE + i, counts[i]);
      }
    }
    return new Distribution(packed);
  }
}
