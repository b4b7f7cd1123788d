package io.floatvalve.internal.publish.state;

import io.floatvalve.internal.util.Ticker;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The one lock of a publisher, and the {@link PublisherState} that it guards. The threads of the
 * application that publish, the sender thread, the client library's reader thread and the timer all
 * take it. So it is held for short times only, and never during I/O or while code of the
 * application runs.
 *
 * <p>Some actions must not run under the lock: completing futures, waking threads and sending
 * messages. A part only prepares them, and {@link #unlock} starts them. So a part that makes
 * sending possible need not know who sends.
 */
public final class PublisherLock {
  private final ReentrantLock lock = new ReentrantLock();
  private final Consumer<Lock> release;
  private final FailFastRule failFast;
  private final Ticker.Entry ticks;
  private PublisherState state = PublisherState.RECOVERING;

  /**
   * Creates the lock of a publisher that has no channel yet.
   *
   * @param release must unlock its argument, and start the actions that were prepared
   */
  public PublisherLock(Consumer<Lock> release, FailFastRule failFast, Ticker.Entry ticks) {
    this.release = release;
    this.failFast = failFast;
    this.ticks = ticks;
  }

  public void lock() {
    lock.lock();
  }

  public void unlock() {
    release.accept(lock);
  }

  /** Returns whether the calling thread holds the lock. */
  public boolean isHeld() {
    return lock.isHeldByCurrentThread();
  }

  /** Returns the lock itself, for conditions. Releasing it directly starts no prepared action. */
  public ReentrantLock plain() {
    return lock;
  }

  /** Reads a value under the lock. Not for the path of a message, because a lambda allocates. */
  public <T> T read(Supplier<T> value) {
    lock.lock();
    try {
      return value.get();
    } finally {
      unlock();
    }
  }

  public PublisherState state() {
    assert isHeld();
    return state;
  }

  public void changeState(PublisherState.Event event) {
    assert isHeld();
    state = state.on(event);
    if (state.sends()) {
      failFast.brokerAccepts();
    }
    ticks.wake();
  }
}
