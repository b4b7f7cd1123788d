package io.floatvalve.internal.publish.threads;

import io.floatvalve.internal.base.Daemons;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread that sends messages for all publishers of a connection, so that callers of {@code
 * publishAsync} do not wait for the socket. Publishers with messages to send take turns: the thread
 * calls {@code SendLoop.run} for one after the other. It is started when it is first needed. If the
 * client library never waits for the network, the callers send most messages themselves instead.
 */
public final class SenderThread {
  private static final Logger LOG = LoggerFactory.getLogger(SenderThread.class);

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition work = lock.newCondition();
  private final ReentrantLock turn = new ReentrantLock(); // held during a run
  private final Consumer<Thread> starter;
  private final Runnable watch;
  private final Deque<Runnable> waiting = new ArrayDeque<>(); // guarded by lock, like those below
  private @Nullable Thread thread;
  private boolean closed;

  /**
   * Creates the object. The thread is started when it is needed.
   *
   * @param starter starts a thread; may throw if the process can have no more threads
   * @param watch makes the timer call {@link #startIfNeeded}
   */
  SenderThread(Consumer<Thread> starter, Runnable watch) {
    this.starter = starter;
    this.watch = watch;
  }

  /** Makes the sender thread call {@code SendLoop.run} of a publisher. Never blocks or throws. */
  public void schedule(Runnable publisher) {
    lock.lock();
    try {
      waiting.add(publisher);
      if (thread == null) {
        startThread();
      } else {
        work.signal();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Lets the calling thread send in place of the sender thread, until it calls {@link #endTurn}.
   * Returns false if another thread is sending, because its write could block the socket.
   */
  public boolean tryTakeTurn() {
    return !turn.isLocked() && turn.tryLock();
  }

  /** Does nothing if it is not the turn of the calling thread. */
  public void endTurn() {
    if (turn.isHeldByCurrentThread()) {
      turn.unlock();
    }
  }

  /** If the thread could not be started, tries again. Called by the timer. */
  void startIfNeeded() {
    lock.lock();
    try {
      if (thread == null && !waiting.isEmpty()) {
        startThread();
      }
    } finally {
      lock.unlock();
    }
  }

  private void startThread() {
    assert lock.isHeldByCurrentThread();
    Thread next = Daemons.named("floatvalve-sender", this::runScheduledPublishers);
    try {
      starter.accept(next);
      thread = next;
    } catch (Throwable e) { // such as an OutOfMemoryError; `startIfNeeded` tries again
      watch.run();
      LOG.warn(
          "Publishing is delayed, because the sender thread cannot be started. Floatvalve keeps"
              + " trying. Check the memory and the thread limit of the process",
          e);
    }
  }

  /** Ends the thread after the calls that are already scheduled. */
  void close() {
    lock.lock();
    try {
      closed = true;
      work.signal();
    } finally {
      lock.unlock();
    }
  }

  private void runScheduledPublishers() {
    for (Runnable publisher = next(); publisher != null; publisher = next()) {
      turn.lock();
      try {
        publisher.run();
      } finally {
        endTurn();
      }
    }
  }

  private @Nullable Runnable next() {
    lock.lock();
    try {
      while (true) {
        Runnable publisher = waiting.poll();
        if (publisher != null) {
          return publisher;
        }
        if (closed) {
          thread = null; // `schedule` starts another one if needed
          return null;
        }
        work.awaitUninterruptibly();
      }
    } finally {
      lock.unlock();
    }
  }
}
