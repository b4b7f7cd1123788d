package io.floatvalve.internal;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.util.CallbackWaits;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes events to a listener on a background thread, one at a time and in order, so that the
 * threads that report events never wait for the listener. If 10,000 events are waiting, further
 * ones are dropped and counted. The thread is started on demand, and ends after 10 seconds without
 * events, or when the loop is closed.
 */
final class EventLoop<E> implements Consumer<E> {
  private static final Logger LOG = LoggerFactory.getLogger(EventLoop.class);
  private static final int CAPACITY = 10_000;
  private static final long IDLE_MILLIS = 10_000;
  private static final long CLOSE_STEP_MILLIS = 1_000;

  private final String name;
  private final Consumer<E> listener;
  private final BlockingQueue<Runnable> waiting = new LinkedBlockingQueue<>(CAPACITY);
  private final AtomicLong dropped = new AtomicLong();
  // Guarded by the lock of this object.
  private @Nullable Thread runner;
  private volatile boolean closing;

  EventLoop(String threadName, Consumer<E> listener) {
    this.name = threadName;
    this.listener = listener;
  }

  /** Queues an event without blocking. If the queue is full, the event is dropped and counted. */
  @Override
  public void accept(E event) {
    if (!waiting.offer(() -> listener.accept(event))) {
      dropped.incrementAndGet();
    }
    synchronized (this) {
      if (runner == null) {
        runner = startThread();
      }
    }
  }

  private @Nullable Thread startThread() {
    try {
      Thread thread = Daemons.named(name, this::passEventsToListener);
      thread.start();
      return thread;
    } catch (Throwable e) {
      // The process cannot create another thread now. When the next event arrives, this method is
      // called again.
      return null;
    }
  }

  /** Returns how many events were dropped because the queue was full. */
  long dropped() {
    return dropped.get();
  }

  synchronized boolean isCalledByListener() {
    return runner == Thread.currentThread();
  }

  /** Waits until the listener has received all events. A timeout counts as at least one second. */
  void close(Duration timeout) {
    closing = true;
    Thread last;
    synchronized (this) {
      last = runner;
    }
    if (last != null && last != Thread.currentThread()) {
      // An empty task wakes the thread, so that it sees `closing`.
      boolean unused = waiting.offer(() -> {});
      try {
        long left = Math.max(CLOSE_STEP_MILLIS, timeout.toMillis());
        do {
          last.join(Math.min(left, CLOSE_STEP_MILLIS));
          left -= CLOSE_STEP_MILLIS;
        } while (left > 0 && last.isAlive() && !CallbackWaits.isExiting(last));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void passEventsToListener() {
    while (true) {
      Runnable next = null;
      try {
        next = waiting.poll(closing ? 0 : IDLE_MILLIS, TimeUnit.MILLISECONDS);
      } catch (InterruptedException e) {
        // Ignore the interrupt. This thread ends when no events are waiting.
      }
      if (next != null) {
        callListener(next);
        continue;
      }
      synchronized (this) {
        if (waiting.isEmpty()) {
          runner = null;
          return;
        }
      }
    }
  }

  static void callListener(Runnable event) {
    try {
      event.run();
    } catch (Throwable e) {
      // The listener is code of the application, and can throw anything. Later events must still
      // reach it.
      LOG.warn("The event listener failed. It still receives later events", Printable.cause(e));
    }
  }
}
