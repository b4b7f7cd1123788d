package io.floatvalve.benchmarks;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/**
 * Counts the messages of a run, and measures the throughput. The first quarter of the messages is a
 * warm-up, which is not measured.
 */
public final class Progress {
  private static final long LIMIT_SECONDS = 120;
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  /** The time, processor time and memory that this process has used so far. */
  private record ResourceUsage(long nanos, CpuTime cpu, long allocatedBytes) {
    static ResourceUsage now() {
      long allocated = 0;
      for (long thread : THREADS.getThreadAllocatedBytes(THREADS.getAllThreadIds())) {
        allocated += Math.max(0, thread);
      }
      return new ResourceUsage(System.nanoTime(), CpuTime.now(), allocated);
    }
  }

  private final int total;
  private final int rate;
  private final int warmUp;
  private int measured;
  private final long start = System.nanoTime();
  private final AtomicInteger done = new AtomicInteger();
  private final CountDownLatch complete = new CountDownLatch(1);
  private final Histogram latency = new ConcurrentHistogram(3);
  private volatile ResourceUsage begin = ResourceUsage.now();
  private volatile ResourceUsage end = begin;

  /**
   * Starts a run.
   *
   * @param total how many messages the run has
   * @param rate how many messages to publish per second; 0 for no limit
   */
  public Progress(int total, int rate) {
    this(total, rate, total / 4);
  }

  private Progress(int total, int rate, int warmUp) {
    this.total = total;
    this.rate = rate;
    this.warmUp = warmUp;
    this.measured = total - warmUp;
  }

  /** Starts a run that is measured from now on. */
  public static Progress withoutWarmUp(int total) {
    return new Progress(total, 0, 0);
  }

  /** Measures all of a task, which returns the number of its messages. */
  public static Progress of(Callable<Integer> task) throws Exception {
    Progress progress = new Progress(0, 0);
    progress.measured = task.call();
    progress.end = ResourceUsage.now();
    return progress;
  }

  public int total() {
    return total;
  }

  boolean isPaced() {
    return rate > 0;
  }

  private long plannedNanos(int message) {
    return start + message * 1_000_000_000L / rate;
  }

  /** Waits until the planned time of a message. */
  public void awaitPlannedTime(int message) {
    if (rate > 0) {
      for (long wait; (wait = plannedNanos(message) - System.nanoTime()) > 0; ) {
        LockSupport.parkNanos(wait);
      }
    }
  }

  /**
   * Records that a message was confirmed or handled.
   *
   * @param message the number of the message in this run, from 0
   */
  public void countMessage(int message) {
    int count = done.incrementAndGet();
    if (rate > 0 && count > warmUp) {
      latency.recordValue(Math.max(0, System.nanoTime() - plannedNanos(message)));
    }
    if (count == warmUp) {
      begin = ResourceUsage.now();
    } else if (count == total) {
      end = ResourceUsage.now();
      complete.countDown();
    }
  }

  /** Waits until all messages were confirmed or handled. */
  public void awaitAllMessages() throws InterruptedException {
    if (!complete.await(LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new IllegalStateException(
          "only %s of %s messages were finished after %s s".formatted(done, total, LIMIT_SECONDS));
    }
  }

  /** Returns how long the measured part has lasted. */
  public double seconds() {
    return (end.nanos() - begin.nanos()) / 1e9;
  }

  public double messagesPerSecond() {
    return measured / seconds();
  }

  /** Returns the CPU time of this process for each message. */
  double cpuMicros() {
    return end.cpu().nanosSince(begin.cpu()) / 1e3 / measured;
  }

  Map<String, Long> cpuNanosByThread() {
    return end.cpu().nanosByThreadSince(begin.cpu());
  }

  /** Returns the number of messages after the warm-up. */
  public int measured() {
    return measured;
  }

  double allocatedBytes() {
    return (double) (end.allocatedBytes() - begin.allocatedBytes()) / measured;
  }

  /**
   * Returns a percentile of the latencies. The latency of a message starts at its planned publish
   * time and ends with its confirm.
   */
  double latencyMicros(double percentile) {
    return latency.getValueAtPercentile(percentile) / 1e3;
  }
}
