package io.floatvalve.benchmarks.idle;

import com.sun.management.ThreadMXBean;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.CpuTime;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * A process that publishes a few messages a second to random queues or topics, and consumes them.
 */
final class QuietService {
  /**
   * After this line, the process waits for a byte of input, so that all measure at the same time.
   */
  static final String WARM = "warm";

  private static final int WARM_UP_MESSAGES = 3_000;
  private static final int WARM_UP_READINGS = 1_200;
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  private final Random random = new Random();
  private final Clients clients;
  private final int perSecond;

  private QuietService(Clients clients, int perSecond) {
    this.clients = clients;
    this.perSecond = perSecond;
  }

  /**
   * Takes the library, the URL, the seconds to wait, those to measure, whether to list the threads,
   * the rate, the folder for latencies (empty unless watched), and the names.
   */
  public static void main(String[] args) {
    try {
      var clients = new Clients(args[1], false, List.of(args).subList(7, args.length));
      var service = new QuietService(clients, Integer.parseInt(args[5]));
      AutoCloseable connection = clients.start(args[0]);
      service.warmUp();
      if (!args[6].isEmpty()) {
        service.watch((Messaging) connection, Path.of(args[6]));
      }
      System.out.println(WARM);
      if (System.in.read() >= 0) {
        service.publishFor(Integer.parseInt(args[2]));
        service.measure(Integer.parseInt(args[3]), Boolean.parseBoolean(args[4]));
      }
    } catch (Exception e) {
      System.err.println("The quiet service has failed: " + e);
      System.exit(1);
    }
    System.exit(0);
  }

  private void warmUp() throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    for (Future<?> each :
        threads.invokeAll(IntStream.range(0, clients.count()).mapToObj(this::warmUpOf).toList())) {
      each.get();
    }
    threads.shutdown();
    clients.awaitHandled();
  }

  private Callable<Boolean> warmUpOf(int index) {
    return () -> {
      for (int i = 0; i < WARM_UP_MESSAGES / clients.count(); i++) {
        clients.publish(index);
      }
      return true;
    };
  }

  private void watch(Messaging messaging, Path folder) {
    messaging.logLatencies(folder);
    for (int i = 0; i < WARM_UP_READINGS / clients.count(); i++) {
      var unused = List.of(messaging.health(), messaging.metrics());
    }
    var timer = Executors.newSingleThreadScheduledExecutor(task -> new Thread(task, "watcher"));
    var unused = timer.scheduleAtFixedRate(messaging::health, 0, 10, TimeUnit.SECONDS);
    var unusedToo = timer.scheduleAtFixedRate(messaging::metrics, 0, 15, TimeUnit.SECONDS);
  }

  /** The times are random, but each process has the same number of messages. */
  private void publishFor(int seconds) throws Exception {
    long begin = System.nanoTime();
    long nanos = TimeUnit.SECONDS.toNanos(seconds);
    for (long due : random.longs((long) seconds * perSecond, 0, nanos + 1).sorted().toArray()) {
      TimeUnit.NANOSECONDS.sleep(begin + due - System.nanoTime());
      clients.publish(random.nextInt(clients.count()));
    }
    TimeUnit.NANOSECONDS.sleep(begin + nanos - System.nanoTime());
    clients.awaitHandled();
  }

  /** Prints the percent of a core, and the allocated MB per second. */
  private void measure(int seconds, boolean byThread) throws Exception {
    CpuTime unused = CpuTime.now(); // loads its classes before the measurement
    long threadsBefore = THREADS.getTotalStartedThreadCount();
    Map<Long, Long> bytesBefore = allocatedBytes();
    CpuTime before = CpuTime.now();
    publishFor(seconds);
    CpuTime after = CpuTime.now();
    long bytes =
        allocatedBytes().entrySet().stream()
            .mapToLong(
                each -> Math.max(0, each.getValue() - bytesBefore.getOrDefault(each.getKey(), 0L)))
            .sum();
    long threads = THREADS.getTotalStartedThreadCount() - threadsBefore;
    double nanosPerPercent = seconds * 1e7;
    if (byThread) {
      CpuTime.print(
          threads + " threads were started. % of a core:",
          after.nanosByThreadSince(before),
          nanosPerPercent);
    }
    System.out.println(
        IdleService.RESULT
            + (after.threadNanosSince(before) / nanosPerPercent)
            + " "
            + (bytes / 1e6 / seconds));
  }

  private static Map<Long, Long> allocatedBytes() {
    Map<Long, Long> byThread = new HashMap<>();
    for (long id : THREADS.getAllThreadIds()) {
      byThread.put(id, THREADS.getThreadAllocatedBytes(id));
    }
    return byThread;
  }
}
