package io.floatvalve.internal.util;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs the periodic checks of many publishers or consumers on one thread. A task runs at a short
 * interval while it has work, and once after it was woken. It then runs at a medium interval,
 * because its measurements of the last seconds still change. After 3 seconds without work, it runs
 * only at a long interval, so that an idle application uses almost no CPU. Publishers, for example,
 * use 20 ms, 500 ms and 5 s.
 *
 * <p>A tick that is at least 250 ms late shows that the process was paused, for example by a
 * garbage collection. Callers use this so that they do not mistake the pause for a slow broker. A
 * pause between two ticks goes unnoticed, so at an interval of 500 ms, one of up to 750 ms can be
 * missed.
 *
 * <p>Thread-safe.
 */
public final class Ticker {

  /** Longer than the two seconds over which health checks measure rates. */
  private static final long AWAKE_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** A tick that is this late shows that the process was paused, as by a garbage collection. */
  private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final long MAX_PAUSE_AGE_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Must not block, and must not call code of the application. */
  @FunctionalInterface
  public interface Task {
    /** Gets the {@link System#nanoTime}, and returns whether there is work. */
    boolean tick(long now);
  }

  private final ScheduledExecutorService thread;
  private final long tickNanos;
  private final long quietNanos;
  private final long restNanos;
  private final Consumer<Throwable> onFailure;
  private final Set<Entry> entries = ConcurrentHashMap.newKeySet();

  // Guarded by this object. A planned tick is dropped when an earlier one replaces it.
  private long plannedTick;
  private boolean isPlanned;
  private long plannedNanos;

  // Written by the thread only.
  private long allTickedNanos = System.nanoTime();
  private long awakeTickedNanos = allTickedNanos;
  private boolean late;
  private boolean anyWork;
  private volatile boolean rests = true;
  private volatile long tickedNanos;
  private volatile long pauseNanos;
  private volatile long pauseEndNanos;

  /**
   * Creates a ticker without tasks, which does nothing.
   *
   * @param thread has a single thread. The ticks end when it is shut down
   * @param tick the interval of a task that has work
   * @param quiet the interval of a task that has had work in the last seconds
   * @param rest the interval of a task that rests
   * @param onFailure gets what a task throws
   */
  public Ticker(
      ScheduledExecutorService thread,
      Duration tick,
      Duration quiet,
      Duration rest,
      Consumer<Throwable> onFailure) {
    this.onFailure = onFailure;
    this.thread = thread;
    this.tickNanos = tick.toNanos();
    this.quietNanos = quiet.toNanos();
    this.restNanos = rest.toNanos();
  }

  /** Returns an entry whose task runs from {@link Entry#start} on. */
  public Entry entry(Task task) {
    return new Entry(task);
  }

  /** Returns the nanoseconds of the longest pause of this process in the last 5 seconds, or 0. */
  public long longestPause(long now) {
    return now - pauseEndNanos < MAX_PAUSE_AGE_NANOS ? pauseNanos : 0;
  }

  /** Tells a task whether the process was paused directly before this tick. */
  public boolean isAfterPause() {
    return late;
  }

  /** Keeps the rhythm of the short interval, so skipped ticks delay no reaction to new work. */
  private void hurry() {
    long now = System.nanoTime();
    long passed = rests ? 0 : Math.max(0, now - tickedNanos) % tickNanos;
    tickWithin(tickNanos - passed, now);
  }

  /** An overdue tick is never replaced, so it still measures the pause that has delayed it. */
  private synchronized void tickWithin(long nanos, long from) {
    long due = from + nanos;
    if (isPlanned && plannedNanos - due <= 0) {
      return;
    }
    long number = plannedTick + 1;
    try {
      var unused =
          thread.schedule(() -> tick(number, due), due - System.nanoTime(), TimeUnit.NANOSECONDS);
      plannedTick = number;
      plannedNanos = due;
      isPlanned = true;
    } catch (RejectedExecutionException e) {
      // The connection was closed, so no further tick is needed.
    }
  }

  private synchronized boolean begin(long number) {
    isPlanned &= number != plannedTick;
    return number == plannedTick;
  }

  private void tick(long number, long due) {
    if (!begin(number)) {
      return;
    }
    long now = System.nanoTime();
    // A pause can also begin during the previous tick.
    measurePause(now, now - (anyWork ? tickedNanos + tickNanos : due));
    tickedNanos = now;
    boolean all = now - allTickedNanos >= restNanos;
    allTickedNanos = all ? now : allTickedNanos;
    // Tasks without work run together, because waking the thread costs more than a task does.
    boolean allAwake = all || now - awakeTickedNanos >= quietNanos;
    awakeTickedNanos = allAwake ? now : awakeTickedNanos;
    anyWork = false;
    boolean anyAwake = false;
    for (Entry each : entries) {
      each.tick(now, each.awake ? allAwake : all);
      anyWork |= each.hasWork;
      anyAwake |= each.awake;
    }
    rests = !anyAwake;
    planNextTick(now);
  }

  private void planNextTick(long now) {
    if (anyWork) {
      tickWithin(tickNanos, System.nanoTime());
    } else if (!entries.isEmpty()) {
      long due = rests ? allTickedNanos + restNanos : awakeTickedNanos + quietNanos;
      tickWithin(Math.max(tickNanos, due - now), now);
    }
  }

  private void measurePause(long now, long lateNanos) {
    late = lateNanos >= MIN_PAUSE_NANOS;
    if (late && lateNanos >= longestPause(now)) {
      pauseNanos = lateNanos;
      pauseEndNanos = now;
    }
  }

  /** The task of one publisher or consumer. */
  public final class Entry {
    private final Task task;
    private volatile boolean woken; // since the last tick
    private volatile boolean noted; // since the last tick
    private boolean awake; // used by the thread only, like the next fields
    private boolean hasWork;
    private long workedNanos;

    private Entry(Task task) {
      this.task = task;
    }

    public void start() {
      woken = true;
      entries.add(this);
      hurry();
    }

    /**
     * Must be called when work may have begun: after the task can see it, or under a lock that the
     * task takes. Cheap enough for each message, and never blocks.
     */
    public void wake() {
      if (!woken) {
        woken = true;
        hurry();
      }
    }

    /**
     * Like {@link #wake}, for work that usually ends by itself. The task runs within the medium
     * interval, so the thread is woken only if it rests.
     */
    public void wakeLater() {
      if (!noted) {
        noted = true;
        tickWithin(quietNanos, System.nanoTime());
      }
    }

    /** Returns whether {@link #wake} was called since the last tick. */
    public boolean isWoken() {
      return woken;
    }

    public void cancel() {
      entries.remove(this);
    }

    private void tick(long now, boolean evenWithoutWork) {
      if (woken || noted) {
        woken = false;
        noted = false;
        hasWork = true;
        workedNanos = now;
      }
      if (hasWork || evenWithoutWork) {
        hasWork = runSafely(now);
        workedNanos = hasWork ? now : workedNanos;
      }
      awake = now - workedNanos < AWAKE_NANOS;
    }

    private boolean runSafely(long now) {
      try {
        return task.tick(now);
      } catch (Throwable e) { // a bug; the other tasks must continue
        onFailure.accept(e);
        return true;
      }
    }
  }
}
