package io.floatvalve.rabbitmq.internal.connection;

import io.floatvalve.internal.util.BugReport;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread of one connection that runs the tasks of its channels when they are due. They write
 * acknowledgements, move retries and renew queues. If the socket blocks, handlers continue to run.
 */
public final class ConnectionTimer implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(ConnectionTimer.class);

  /** The value that {@link Task#nextRunNanos} returns if it has nothing to do. */
  public static final long NEVER = Long.MAX_VALUE;

  private static final long ORIGIN = System.nanoTime();
  private static final long NOT_SLEEPING = Long.MIN_VALUE;
  private static final long LONGEST_SLEEP_NANOS = 1_000_000_000L;

  /** Work that recurs. Only the thread of the timer calls these methods. */
  public interface Task {
    /**
     * Returns the time at which {@link #run} must be called, measured with {@link
     * ConnectionTimer#now}. Returns {@link #NEVER} if there is nothing to do.
     */
    long nextRunNanos();

    /**
     * Does the work, and updates {@link #nextRunNanos}. Blocks while the socket blocks. Never
     * throws.
     */
    void run(WriteBuffer out);
  }

  /*
   * `wakeAt` wakes the thread if a task must run earlier than planned. The thread cannot miss
   * such a change: the task sets its `nextRunNanos` and then reads `sleepsUntil`, while the
   * thread sets `sleepsUntil` and then reads each `nextRunNanos` again. Both fields are volatile,
   * so either the task or the thread sees the new value.
   */
  private final WriteBuffer out;
  private final List<Task> tasks = new CopyOnWriteArrayList<>();
  private volatile long sleepsUntil = NOT_SLEEPING;
  private volatile @Nullable Thread thread;
  private volatile boolean stopped;

  ConnectionTimer(WriteBuffer out) {
    this.out = out;
  }

  /** Returns the nanoseconds since a start that is the same for all connections. */
  public long now() {
    return System.nanoTime() - ORIGIN;
  }

  public void add(Task task) {
    tasks.add(task);
  }

  public void remove(Task task) {
    tasks.remove(task);
  }

  /**
   * Wakes the thread at {@code nanos} at the latest. Must be called after {@link Task#nextRunNanos}
   * has changed.
   *
   * @param nanos a value of {@link #now}
   */
  public void wakeAt(long nanos) {
    if (nanos < sleepsUntil) {
      LockSupport.unpark(thread);
    }
  }

  /** Ends the thread. */
  void stop() {
    stopped = true;
    LockSupport.unpark(thread);
  }

  @Override
  public void run() {
    thread = Thread.currentThread();
    while (!stopped) {
      long now = now();
      for (Task each : tasks) {
        if (each.nextRunNanos() <= now) {
          runSafely(each);
        }
      }
      long until = Math.min(earliestRun(), now + LONGEST_SLEEP_NANOS);
      sleepsUntil = until;
      if (earliestRun() >= until && !stopped) {
        long nanos = until - now();
        if (nanos > 0) {
          LockSupport.parkNanos(this, nanos);
        }
      }
      sleepsUntil = NOT_SLEEPING;
    }
  }

  private long earliestRun() {
    long earliestRun = NEVER;
    for (Task each : tasks) {
      earliestRun = Math.min(earliestRun, each.nextRunNanos());
    }
    return earliestRun;
  }

  @SuppressWarnings("CatchingUnchecked") // a failure of one task must not stop the others
  private void runSafely(Task task) {
    try {
      task.run(out);
    } catch (Exception e) {
      LOG.error(
          "{} has failed, so acknowledgements or retries may be late. " + BugReport.REQUEST,
          task,
          e);
    }
  }
}
