package io.floatvalve.faults.soak;

import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;

/**
 * Compares the mean heap and threads in the last quarter of a run with those in its second quarter.
 * The first quarter is the warm-up.
 */
final class Growth {
  private static final double ALLOWED_MEGABYTES = 4;
  private static final double ALLOWED_THREADS = 5;

  /** The heap in use after a garbage collection, and the number of threads. */
  record Level(double megabytes, double threads) {
    static Level now() {
      System.gc();
      return new Level(
          ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() / 1e6,
          ManagementFactory.getThreadMXBean().getThreadCount());
    }

    @Override
    public String toString() {
      return String.format(Locale.ROOT, "%.1f MB of heap, %.0f threads", megabytes, threads);
    }
  }

  private static final class Quarter {
    private final DoubleSummaryStatistics megabytes = new DoubleSummaryStatistics();
    private final DoubleSummaryStatistics threads = new DoubleSummaryStatistics();

    Level mean() {
      return new Level(megabytes.getAverage(), threads.getAverage());
    }
  }

  private final List<Quarter> quarters =
      List.of(new Quarter(), new Quarter(), new Quarter(), new Quarter());
  private final int levels;
  private int added;

  /** Expects this number of levels, which is at least 4. */
  Growth(int levels) {
    this.levels = levels;
  }

  void add(Level level) {
    Quarter quarter = quarters.get(added++ * quarters.size() / levels);
    quarter.megabytes.accept(level.megabytes);
    quarter.threads.accept(level.threads);
  }

  List<String> violations() {
    Level early = quarters.get(1).mean();
    Level late = quarters.get(3).mean();
    List<String> found = new ArrayList<>();
    if (late.megabytes > early.megabytes + ALLOWED_MEGABYTES) {
      found.add(
          String.format(
              Locale.ROOT, "the heap has grown by %.1f MB", late.megabytes - early.megabytes));
    }
    if (late.threads > early.threads + ALLOWED_THREADS) {
      found.add(String.format(Locale.ROOT, "%.0f more threads run", late.threads - early.threads));
    }
    return found;
  }

  @Override
  public String toString() {
    return "after the warm-up: %s; at the end: %s"
        .formatted(quarters.get(1).mean(), quarters.get(3).mean());
  }
}
