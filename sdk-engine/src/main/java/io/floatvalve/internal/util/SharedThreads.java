package io.floatvalve.internal.util;

import io.floatvalve.internal.base.Daemons;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A pool of daemon threads that several consumers or requesters share. It has no limit, so that one
 * with blocked handlers or callbacks cannot use up the threads of the others. Each of them limits
 * the number of its own tasks.
 *
 * <p>It is not a {@code ThreadPoolExecutor}, because tracing agents make those run a task in the
 * trace of the thread that has submitted it. Our tasks handle one message after the other, and
 * would handle them all in the trace of the first one.
 */
public final class SharedThreads implements Executor {
  private static final long CLOSE_PAUSE_NANOS = 100_000;

  private final String name;
  private final long idleNanos;
  private final AtomicInteger started = new AtomicInteger();
  private final AtomicInteger idle = new AtomicInteger();
  private final SynchronousQueue<Runnable> toIdleThread = new SynchronousQueue<>();
  private volatile boolean closed;

  /** Creates a pool whose threads end after {@code idleTime} without work. */
  public SharedThreads(String name, Duration idleTime) {
    this.name = name;
    this.idleNanos = idleTime.toNanos();
  }

  @Override
  public void execute(Runnable task) {
    if (closed) {
      throw new RejectedExecutionException("the threads '" + name + "' are closed");
    }
    if (!toIdleThread.offer(task)) {
      Daemons.named(name + "-" + started.incrementAndGet(), new Worker(task)).start();
    }
  }

  /** Rejects new tasks, and ends the idle threads. Running tasks continue. */
  public void close() {
    closed = true;
    while (idle.get() > 0) {
      if (!toIdleThread.offer(() -> {})) {
        LockSupport.parkNanos(CLOSE_PAUSE_NANOS); // a thread is about to wait, or to end
      }
    }
  }

  /** Returns null if the calling thread should end. */
  private @Nullable Runnable awaitTask() {
    idle.incrementAndGet(); // before reading `closed`, so that `close` cannot miss this thread
    try {
      return closed ? null : toIdleThread.poll(idleNanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      return null;
    } finally {
      idle.decrementAndGet();
    }
  }

  /** Forgets each task that has ended, because it may refer to a closed consumer. */
  private final class Worker implements Runnable {
    private @Nullable Runnable task;

    Worker(Runnable first) {
      task = first;
    }

    @Override
    public void run() {
      while (task != null) {
        boolean unused = Thread.interrupted(); // it was meant for an earlier task
        task.run();
        task = null;
        task = awaitTask();
      }
    }
  }
}
