package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.health.ConsumerSnapshot.NotStarted;
import java.time.Duration;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Provides the threads on which the {@link Dispatcher} of one consumer runs handlers: those of the
 * application's {@code executor} if it has set one, and otherwise the {@code SharedThreads}.
 *
 * <p>The application's executor may block, reject tasks or be shared with other work. So tasks are
 * submitted to it from one of Floatvalve's own threads. A worker that has run for 10 ms releases
 * its thread before the next call of the handler, unless the executor has rejected a task in the
 * last second. The time for which a task waits to start is measured for the finding {@code
 * handlers-not-started}. Handlers run with the context class loader of the thread that started the
 * consumer.
 */
public final class HandlerThreads {
  private static final long TIME_SLICE_NANOS = 10_000_000;
  private static final long REJECTING_NANOS = 1_000_000_000;

  private final Executor ownThreads;
  private final @Nullable Executor executor;
  private final @Nullable ClassLoader loader = Thread.currentThread().getContextClassLoader();

  private volatile long submittedNanos; // since when a worker waits for a thread; 0 if none does
  private volatile long rejectedNanos = System.nanoTime() - REJECTING_NANOS;
  private volatile String rejection = ""; // the class of the executor's exception

  /** Workers get the context class loader of the calling thread. */
  public HandlerThreads(Executor ownThreads, @Nullable Executor executor) {
    this.ownThreads = ownThreads;
    this.executor = executor;
  }

  /**
   * Never blocks, and never runs the worker on the calling thread, which may be a reader thread.
   */
  void start(Runnable worker, Runnable ifRejected) {
    if (submittedNanos == 0) {
      submittedNanos = System.nanoTime() | 1;
    }
    Runnable task = () -> run(worker);
    Executor chosen = executor;
    // The application's executor may block its caller, or run the task on the caller's thread.
    submit(ownThreads, chosen == null ? task : () -> submit(chosen, task, ifRejected), ifRejected);
  }

  private void submit(Executor to, Runnable task, Runnable ifRejected) {
    try {
      to.execute(task);
    } catch (Throwable e) { // such as an OutOfMemoryError or a RejectedExecutionException
      rejection = e.getClass().getName();
      rejectedNanos = System.nanoTime();
      ifRejected.run();
    }
  }

  private void run(Runnable worker) {
    submittedNanos = 0;
    rejection = "";
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    useLoader(loader);
    try {
      worker.run();
    } finally {
      useLoader(before);
    }
  }

  /** Undoes what a handler may have done to its thread. */
  void resetThread() {
    boolean unused = Thread.interrupted();
    useLoader(loader);
  }

  private static void useLoader(@Nullable ClassLoader wanted) {
    if (Thread.currentThread().getContextClassLoader() != wanted) {
      Thread.currentThread().setContextClassLoader(wanted);
    }
  }

  /**
   * Returns whether a worker should end, so that other tasks of the application's executor get its
   * thread. It stays if the executor may reject its successor.
   */
  boolean shouldYield(long startedNanos, long now) {
    return executor != null
        && now - startedNanos > TIME_SLICE_NANOS
        && now - rejectedNanos > REJECTING_NANOS;
  }

  NotStarted notStarted(long now) {
    long since = submittedNanos;
    return since == 0
        ? NotStarted.NONE
        : new NotStarted(Duration.ofNanos(Math.max(0, now - since)), rejection);
  }
}
