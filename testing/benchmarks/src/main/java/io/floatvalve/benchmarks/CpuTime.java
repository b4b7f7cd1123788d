package io.floatvalve.benchmarks;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.lang.management.ThreadMXBean;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/** The CPU time that this process and each of its threads have used so far. */
public final class CpuTime {
  private static final String REST = "(compilers, garbage collection, ended threads)";
  private static final OperatingSystemMXBean SYSTEM =
      (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private final long processNanos = SYSTEM.getProcessCpuTime();
  private final Map<Long, Long> threadNanos = new HashMap<>();
  private final Map<Long, String> names = new HashMap<>();

  private CpuTime() {
    for (ThreadInfo thread : THREADS.getThreadInfo(THREADS.getAllThreadIds())) {
      long nanos = thread == null ? -1 : THREADS.getThreadCpuTime(thread.getThreadId());
      if (thread != null && nanos >= 0) {
        threadNanos.put(thread.getThreadId(), nanos);
        names.put(thread.getThreadId(), thread.getThreadName());
      }
    }
  }

  public static CpuTime now() {
    return new CpuTime();
  }

  /** Returns the time of the whole process, which Linux counts in steps of 10 ms. */
  public long nanosSince(CpuTime before) {
    return processNanos - before.processNanos;
  }

  /** Returns the time by thread name. Names that differ only in numbers are added up. */
  public Map<String, Long> nanosByThreadSince(CpuTime before) {
    Map<String, Long> byName = new HashMap<>();
    names.forEach(
        (id, name) ->
            byName.merge(
                name.replaceAll("[0-9]+", "#"),
                threadNanos.getOrDefault(id, 0L) - before.threadNanos.getOrDefault(id, 0L),
                Long::sum));
    long named = byName.values().stream().mapToLong(Long::longValue).sum();
    byName.put(REST, Math.max(0, nanosSince(before) - named));
    return byName;
  }

  /** Prints the times in a unit, the highest first, without those that would be shown as 0. */
  public static void print(String title, Map<String, Long> nanosByThread, double nanosPerUnit) {
    System.out.println(title);
    nanosByThread.entrySet().stream()
        .filter(each -> each.getValue() / nanosPerUnit >= 0.0005)
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
        .forEach(
            each ->
                System.out.printf(
                    Locale.ROOT, "%10.3f  %s%n", each.getValue() / nanosPerUnit, each.getKey()));
  }
}
