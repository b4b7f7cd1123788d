package io.floatvalve.internal.consume;

import io.floatvalve.internal.health.BrokerStatisticsReader;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The timer thread of all consumers of a connection. Every 50 ms, it adapts the prefetch, starts
 * retries whose delay has expired, and checks for slow handlers. Its tasks must not block, and must
 * not call code of the application.
 */
final class ConsumerTimer {
  private static final Logger LOG = LoggerFactory.getLogger(ConsumerTimer.class);
  private static final long TICK_MILLIS = 50;

  /**
   * If the timer is delayed for this long, the whole process was probably paused, for example by
   * garbage collection.
   */
  private static final long MIN_PAUSE_NANOS = 250_000_000L;

  private static final long MAX_PAUSE_AGE_NANOS = 5_000_000_000L;

  /** The interval between the runs of a task that was passed to {@link #add}. */
  static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(TICK_MILLIS);

  private final Set<LongConsumer> all = ConcurrentHashMap.newKeySet();
  private final ScheduledThreadPoolExecutor timer;
  private boolean ticking; // guarded by the lock of this object
  private volatile BrokerStatisticsReader statisticsReader =
      (addresses, group, name) -> Optional.empty();
  private long lastTickNanos; // used by the timer only
  private volatile long pauseNanos;
  private volatile long pauseEndNanos;

  ConsumerTimer() {
    timer =
        new ScheduledThreadPoolExecutor(
            1,
            task -> {
              Thread thread = new Thread(task, "floatvalve-consumers");
              thread.setDaemon(false); // keeps the JVM running if the application only consumes
              return thread;
            });
    timer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    timer.setRemoveOnCancelPolicy(true);
  }

  /** Runs a task every 50 ms. The task gets the {@link System#nanoTime}. */
  void add(LongConsumer task) {
    timer.prestartCoreThread(); // throws an exception if no thread can be started
    all.add(task);
    synchronized (this) {
      if (!ticking) {
        ticking = true;
        runAfter(this::checkConsumers, TICK_NANOS);
      }
    }
  }

  void remove(LongConsumer task) {
    all.remove(task);
  }

  /** Sets the object from which health checks read the broker's own statistics. */
  void setStatisticsReader(BrokerStatisticsReader newReader) {
    statisticsReader = newReader;
  }

  BrokerStatisticsReader statisticsReader() {
    return statisticsReader;
  }

  /**
   * Returns the longest pause of the process in the last 5 seconds, in nanoseconds; 0 if there was
   * none.
   */
  long longestPause(long now) {
    return now - pauseEndNanos < MAX_PAUSE_AGE_NANOS ? pauseNanos : 0;
  }

  private void measurePause(long now) {
    long late = lastTickNanos == 0 ? 0 : now - lastTickNanos - TICK_MILLIS * 1_000_000;
    lastTickNanos = now;
    if (late >= MIN_PAUSE_NANOS && late >= longestPause(now)) {
      pauseNanos = late;
      pauseEndNanos = now;
    }
  }

  /**
   * Runs a short task on the timer thread, without delay. After {@link #close}, tasks are ignored.
   */
  void runSoon(Runnable task) {
    runAfter(task, 0);
  }

  /** Runs a short task on the timer thread, after a delay. */
  void runAfter(Runnable task, long nanos) {
    try {
      var unused = timer.schedule(() -> runSafely(task), nanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      LOG.debug("Timer task not run, because all consumers are closed", e);
    }
  }

  void close() {
    timer.shutdown();
  }

  private void checkConsumers() {
    long now = System.nanoTime();
    measurePause(now);
    for (LongConsumer each : all) {
      runSafely(() -> each.accept(now));
    }
    synchronized (this) {
      if (all.isEmpty()) {
        ticking = false;
        lastTickNanos = 0;
        return;
      }
    }
    runAfter(this::checkConsumers, TICK_NANOS);
  }

  private static void runSafely(Runnable task) {
    try {
      task.run();
    } catch (Throwable e) { // a bug; the timer must continue for other consumers
      LOG.warn("A timer task of a consumer failed", e);
    }
  }
}
