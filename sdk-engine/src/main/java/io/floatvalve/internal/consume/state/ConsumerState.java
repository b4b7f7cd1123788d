package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.util.Ticker;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The lock of one consumer, and what all its parts must agree on: whether it is started, paused,
 * suspended or closing, and which channel it uses. A part that has made progress possible calls
 * {@link #wake}, and need not know who continues.
 *
 * <p>A thread that holds the lock does no I/O and runs no code of the application. It may call
 * {@code poll} and {@code waiting} of the channel. So the threads of the client library must never
 * take the lock: that could cause a deadlock.
 */
public final class ConsumerState {
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final Ordering ordering;
  private final ConsumerTimer timer;
  private final Ticker.Entry ticks;

  // Guarded by the lock.
  private boolean started;
  private boolean paused;
  private boolean staysUnsubscribed; // a long pause has requeued its messages
  private boolean suspensionWanted;
  private @Nullable ConsumerChannel suspendedChannel; // the last one that a suspension has closed
  private long wakeNanos = System.nanoTime(); // the time of the last scheduled wake-up

  // Written under the lock.
  private volatile boolean draining;
  private volatile boolean closed;
  private volatile @Nullable ConsumerChannel channel;

  private volatile @Nullable Receiver receiver;
  private volatile boolean active; // whether the next timer task has something to measure

  public ConsumerState(Ordering ordering, ConsumerTimer timer, Ticker.Task periodicChecks) {
    this.ordering = ordering;
    this.timer = timer;
    this.ticks = timer.entry(periodicChecks);
  }

  // The lock.

  public void lock() {
    lock.lock();
  }

  public void unlock() {
    lock.unlock();
  }

  /** Returns whether the calling thread holds the lock. */
  public boolean isLocked() {
    return lock.isHeldByCurrentThread();
  }

  public Lock asLock() {
    return lock;
  }

  /** Reads a value under the lock. The lambda is an allocation, so this is not for hot paths. */
  public <T extends @Nullable Object> T locked(Supplier<T> reading) {
    lock.lock();
    try {
      return reading.get();
    } finally {
      lock.unlock();
    }
  }

  /** Like {@link #locked}, for an action without a result. */
  public void runLocked(Runnable action) {
    lock.lock();
    try {
      action.run();
    } finally {
      lock.unlock();
    }
  }

  // The life of the consumer.

  public void startChecks() {
    ticks.start();
  }

  public void start(Receiver receiver) {
    this.receiver = receiver;
    runLocked(() -> started = true);
  }

  public void pause() {
    lock.lock();
    try {
      paused = true;
      wakeWaitingThreads();
      recordActivity();
      hurryTimer();
    } finally {
      lock.unlock();
    }
  }

  /** Keeps a paused consumer from receiving the messages that it has requeued. */
  public void stayUnsubscribed() {
    assert isLocked();
    staysUnsubscribed = true;
  }

  public void resume() {
    assert isLocked();
    paused = false;
    staysUnsubscribed = false;
  }

  public void setSuspensionWanted(boolean wanted) {
    assert isLocked();
    suspensionWanted = wanted;
    wakeWaitingThreads();
  }

  /** Returns the channel if a suspension must close it, but only once. Otherwise returns null. */
  public @Nullable ConsumerChannel claimChannelToSuspend() {
    assert isLocked();
    ConsumerChannel open = channel;
    if (!suspensionWanted || open == null || open == suspendedChannel || isClosing()) {
      return null;
    }
    suspendedChannel = open;
    return open;
  }

  /** Stops receiving messages, because the consumer will be closed. */
  public void stopReceiving() {
    lock.lock();
    try {
      draining = true;
      wakeWaitingThreads();
    } finally {
      lock.unlock();
    }
    wake();
  }

  /** Sets the state to closed. Returns false if it was closed before. */
  public boolean setClosed() {
    lock.lock();
    try {
      if (closed) {
        return false;
      }
      closed = true;
    } finally {
      lock.unlock();
    }
    ticks.cancel();
    return true;
  }

  public boolean isStarted() {
    assert isLocked();
    return started;
  }

  public boolean isPaused() {
    assert isLocked();
    return paused;
  }

  public boolean isSuspensionWanted() {
    assert isLocked();
    return suspensionWanted;
  }

  /** A suspension lasts until its channel is closed, even if the consumer has resumed. */
  public boolean isSuspended() {
    assert isLocked();
    return suspensionWanted || (suspendedChannel != null && suspendedChannel == channel);
  }

  /** Returns whether no message may start. */
  public boolean isStopped() {
    assert isLocked();
    return paused || draining || closed || isSuspended();
  }

  public boolean isClosing() {
    return closed || draining;
  }

  public boolean isClosed() {
    return closed;
  }

  // The channel.

  /** Returns the open channel, or null if there is none. */
  public @Nullable ConsumerChannel channel() {
    return channel;
  }

  public void setChannel(@Nullable ConsumerChannel channel) {
    assert isLocked();
    this.channel = channel;
  }

  /** Returns the open channel if messages may be received from it; otherwise null. */
  public @Nullable ConsumerChannel receivingChannel() {
    assert isLocked();
    boolean unsubscribed = staysUnsubscribed || isSuspended();
    return started && !draining && !closed && !unsubscribed ? channel : null;
  }

  /** Returns whether waiting messages may be requeued, so that other consumers can receive them. */
  public boolean mayRequeue() {
    assert isLocked();
    return ordering == Ordering.NONE && receivingChannel() != null;
  }

  // Waking up.

  /** Returns the receiver; null before {@link #start}. */
  public @Nullable Receiver receiver() {
    return receiver;
  }

  /** Makes the receiver check for messages. */
  public void wake() {
    ticks.wake();
    wakeReceiver();
  }

  /** Like {@link #wake}, for an arrival or an acknowledgement, which need not hurry the timer. */
  public void wakeReceiver() {
    ticks.wakeLater();
    Receiver current = receiver;
    if (current != null) {
      current.wake();
    }
  }

  /** Calls {@link #wake} at a {@link System#nanoTime}, unless an earlier call is scheduled. */
  public void wakeAt(long nanos, long now) {
    assert isLocked();
    if (nanos - wakeNanos < 0 || System.nanoTime() - wakeNanos >= 0) {
      wakeNanos = nanos;
      timer.runAfter(this::wake, nanos - now);
    }
  }

  /** Calls {@link #wake} on the timer's thread. */
  public void wakeSoon() {
    timer.runSoon(this::wake);
  }

  /** Must be called when a handler has finished or a message was settled. */
  public void wakeWaitingThreads() {
    assert isLocked();
    changed.signalAll();
  }

  /** Waits for {@link #wakeWaitingThreads}, and releases the lock meanwhile. */
  @SuppressWarnings("WaitNotInLoop") // the caller has the loop
  public void awaitChange(long nanos) throws InterruptedException {
    long unused = changed.awaitNanos(nanos);
  }

  /** Lets the timer measure this consumer at its next tick, which may be half a second away. */
  public void recordActivity() {
    if (!active) {
      active = true;
    }
    ticks.wakeLater();
  }

  /** Makes the periodic checks run at their short interval, for as long as they have work. */
  public void hurryTimer() {
    ticks.wake();
  }

  /** Returns whether the next periodic check follows within the short interval. */
  public boolean isTimerHurried() {
    return ticks.isWoken();
  }

  public boolean isActive() {
    return active;
  }

  /** Called by the timer. */
  public void setActive(boolean active) {
    this.active = active;
  }
}
