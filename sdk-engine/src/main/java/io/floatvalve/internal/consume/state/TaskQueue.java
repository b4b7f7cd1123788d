package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.util.Backoff;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs tasks of one consumer on a limited number of shared threads, which it takes only while it
 * has tasks. Adding a task never blocks or throws, so a client's reader thread may do that.
 */
public final class TaskQueue implements Executor {
  private final int maxThreads;
  private final Executor threads;
  private final ConsumerTimer timer;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final AtomicInteger running = new AtomicInteger();

  public TaskQueue(int maxThreads, Executor threads, ConsumerTimer timer) {
    this.maxThreads = maxThreads;
    this.threads = threads;
    this.timer = timer;
  }

  @Override
  public void execute(Runnable task) {
    tasks.add(task);
    addThreadIfAllowed();
  }

  private void addThreadIfAllowed() {
    for (int now = running.get(); now < maxThreads; now = running.get()) {
      if (running.compareAndSet(now, now + 1)) {
        start(1);
        return;
      }
    }
  }

  private void start(int attempt) {
    try {
      threads.execute(this::runAll);
    } catch (Throwable e) { // such as an OutOfMemoryError, if no thread can be started
      timer.runAfter(() -> start(attempt + 1), Backoff.nanos(attempt));
    }
  }

  private void runAll() {
    try {
      for (Runnable next = tasks.poll(); next != null; next = tasks.poll()) {
        next.run();
        boolean unused = Thread.interrupted(); // code of the application may have done that
      }
    } finally {
      running.decrementAndGet();
      if (!tasks.isEmpty()) {
        addThreadIfAllowed();
      }
    }
  }
}
