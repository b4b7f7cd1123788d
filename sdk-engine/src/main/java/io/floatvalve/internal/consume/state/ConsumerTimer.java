package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.util.BugReport;
import io.floatvalve.internal.util.Ticker;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The one timer thread that all consumers of a {@code Messaging} object share. It runs the periodic
 * checks of each consumer every 50 ms, and less often while it has no messages. These checks adapt
 * the prefetch, start retries whose delay has expired, and look for slow handlers. The thread also
 * runs short delayed tasks. For health checks, this class also provides the broker's statistics,
 * and the length of recent pauses of the whole JVM, such as those of the garbage collector.
 *
 * <p>Its tasks must not block, and must not call code of the application, because that would delay
 * all consumers. It is not a daemon thread, so it keeps the JVM running in an application that only
 * consumes.
 */
public final class ConsumerTimer {
  private static final Logger LOG = LoggerFactory.getLogger(ConsumerTimer.class);
  private static final long TICK_MILLIS = 50;

  private final ScheduledThreadPoolExecutor timer;
  private final Ticker ticker;
  private volatile BrokerStatisticsReader statisticsReader =
      (addresses, group, name) -> Optional.empty();

  public ConsumerTimer() {
    timer =
        new ScheduledThreadPoolExecutor(
            1,
            task -> {
              Thread thread = Daemons.named("floatvalve-consumers", task);
              thread.setDaemon(false); // keeps the JVM running if the application only consumes
              return thread;
            });
    timer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    ticker =
        new Ticker(
            timer,
            Duration.ofMillis(TICK_MILLIS),
            Duration.ofMillis(250),
            Duration.ofSeconds(1),
            ConsumerTimer::logFailure);
  }

  Ticker.Entry entry(Ticker.Task task) {
    timer.prestartCoreThread(); // throws an exception if no thread can be started
    return ticker.entry(task);
  }

  /** Sets the object from which health checks read the broker's own statistics. */
  public void setStatisticsReader(BrokerStatisticsReader newReader) {
    statisticsReader = newReader;
  }

  public BrokerStatisticsReader statisticsReader() {
    return statisticsReader;
  }

  /**
   * Returns the longest pause of the process in the last 5 seconds, in nanoseconds; 0 if there was
   * none.
   */
  public long longestPause(long now) {
    return ticker.longestPause(now);
  }

  /**
   * Runs a short task on the timer thread, without delay. After {@link #close}, tasks are ignored.
   */
  public void runSoon(Runnable task) {
    runAfter(task, 0);
  }

  /** Runs a short task on the timer thread, after a delay. */
  public void runAfter(Runnable task, long nanos) {
    try {
      var unused = timer.schedule(() -> runSafely(task), nanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      LOG.debug("Timer task not run, because all consumers are closed", e);
    }
  }

  public void close() {
    timer.shutdown();
  }

  private static void runSafely(Runnable task) {
    try {
      task.run();
    } catch (Throwable e) { // a bug; the timer must continue for other consumers
      logFailure(e);
    }
  }

  private static void logFailure(Throwable bug) {
    LOG.warn(
        "A timer task of a consumer failed. The consumer continues. " + BugReport.REQUEST, bug);
  }
}
