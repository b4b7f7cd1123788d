package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.util.Backoff;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs the tasks of one consumer one after the other, on a shared thread that it takes only while
 * it has some. Adding a task never blocks or throws, so a client's reader thread may do that.
 */
public final class SerialTasks implements Executor {
  private final Executor threads;
  private final ConsumerTimer timer;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean running = new AtomicBoolean();

  public SerialTasks(Executor threads, ConsumerTimer timer) {
    this.threads = threads;
    this.timer = timer;
  }

  @Override
  public void execute(Runnable task) {
    tasks.add(task);
    startIfIdle();
  }

  private void startIfIdle() {
    if (!running.get() && running.compareAndSet(false, true)) {
      start(1);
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
      running.set(false);
      if (!tasks.isEmpty()) {
        startIfIdle();
      }
    }
  }
}
