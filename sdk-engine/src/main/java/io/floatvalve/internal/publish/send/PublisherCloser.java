package io.floatvalve.internal.publish.send;

import io.floatvalve.Event;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.internal.publish.admit.DelayCause;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.confirm.OutcomeDecider;
import io.floatvalve.internal.publish.message.CallbackQueue;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.state.PublisherState;
import io.floatvalve.internal.publish.threads.UnfinishedPublishes;
import io.floatvalve.internal.util.CallbackThread;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@code flush} and {@code close} of a publisher. Both wait until the messages that were
 * published earlier have an outcome, and the callbacks of their futures have run.
 *
 * <p>Closing first stops accepting messages, then waits up to its timeout, and then closes the
 * channel. Messages that still have no outcome get one now, usually with the reason {@code CLOSED},
 * so no future stays incomplete. Callbacks are awaited for as long as they keep ending. An
 * interrupt ends a flush, but does not stop closing. If several threads close, the earliest
 * deadline applies.
 */
public final class PublisherCloser {
  private static final Logger LOG = LoggerFactory.getLogger(PublisherCloser.class);
  private static final long MIN_CLOSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final PublisherContext context;
  private final PublisherLock lock;
  private final CallbackQueue callbacks;
  private final DelayCause delayCause;
  private final SendQueueAdmission admission;
  private final OutcomeDecider decider;
  private final Runnable onClosed;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile boolean complete = true;

  public PublisherCloser(
      PublisherContext context,
      CallbackQueue callbacks,
      DelayCause delayCause,
      SendQueueAdmission admission,
      OutcomeDecider decider,
      Runnable onClosed) {
    this.context = context;
    this.lock = context.lock();
    this.callbacks = callbacks;
    this.delayCause = delayCause;
    this.admission = admission;
    this.decider = decider;
    this.onClosed = onClosed;
  }

  /** Returns how many messages still have no outcome, or have unfinished callbacks. */
  public long flush(Duration timeout) {
    Runnable includeCaller = CallbackThread.excludeCallerFromFlush();
    try {
      return flushUntil(deadline(timeout));
    } finally {
      includeCaller.run();
    }
  }

  /** Returns the messages that have no outcome now, or have unfinished callbacks. */
  public UnfinishedPublishes unfinished() {
    return lock.read(
        () ->
            new UnfinishedPublishes(
                context.channels().latest().undecided(),
                context.queue(),
                context.threads().dispatcher(),
                callbacks));
  }

  private long flushUntil(long deadline) {
    return unfinished().await(deadline);
  }

  /**
   * Closes the publisher. Waits for the outcomes of its messages.
   *
   * @param restarts whether each confirm restarts the timeout
   * @return false if messages had no outcome when the timeout expired
   */
  public boolean closeWithin(Duration timeout, boolean restarts) {
    Runnable includeCaller = CallbackThread.excludeCallerFromFlush();
    try {
      return closeAndWait(timeout, restarts);
    } finally {
      includeCaller.run();
    }
  }

  private boolean closeAndWait(Duration timeout, boolean restarts) {
    long deadline = deadline(timeout);
    lock.lock();
    try {
      lock.changeState(PublisherState.Event.CLOSE);
      admission.wakeAll();
    } finally {
      lock.unlock();
    }
    // An interrupt does not stop closing. The interrupt status is restored below.
    boolean interrupted = Thread.interrupted();
    if (restarts) {
      long progress;
      do {
        progress = decider.progressNanos();
        deadline += Math.max(0, progress + timeout.toNanos() - deadline);
        interrupted |= flushUninterrupted(deadline);
      } while (decider.progressNanos() != progress);
    }
    interrupted |= flushUninterrupted(deadline);
    if (flushUntil(System.nanoTime()) > 0) {
      complete = false;
    }
    boolean first = closeChannel(deadline);
    interrupted |= awaitCallbacks();
    if (first) {
      onClosed.run(); // only now, so that a closing Messaging awaits the callbacks
    } else {
      interrupted |= awaitClosed(deadline + MIN_CLOSE_NANOS + GRACE_NANOS);
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return complete;
  }

  /**
   * Waits for outcomes and callbacks. An interrupt does not end the wait. Returns whether the
   * thread was interrupted.
   */
  private boolean flushUninterrupted(long deadline) {
    boolean interrupted = false;
    while (flushUntil(deadline) > 0 && Thread.interrupted()) {
      interrupted = true;
    }
    return interrupted;
  }

  /** Returns whether the thread was interrupted, which does not end the wait. */
  private boolean awaitCallbacks() {
    UnfinishedPublishes unfinished = unfinished();
    boolean interrupted = false;
    while (unfinished.awaitWhileCallbacksEnd() > 0 && Thread.interrupted()) {
      interrupted = true;
    }
    return interrupted;
  }

  private boolean awaitClosed(long deadline) {
    boolean interrupted = false;
    while (true) {
      try {
        long left = Math.max(0, deadline - System.nanoTime());
        if (!closed.await(left, TimeUnit.NANOSECONDS)) {
          LOG.warn(
              "{}: close() returns before the publisher is closed. Another thread is still closing"
                  + " it. A thread dump shows what that thread waits for",
              context.name());
        }
        return interrupted;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
  }

  /**
   * Closes the channel. Messages without an outcome get the reason {@code CLOSED}.
   *
   * @param deadline the {@link System#nanoTime} at which to stop waiting for the broker
   * @return false if another call has already done that
   */
  public boolean closeChannel(long deadline) {
    PublisherChannel last;
    boolean orderly;
    String unconfirmed;
    lock.lock();
    try {
      if (lock.state() == PublisherState.CLOSED) {
        return false;
      }
      long now = System.nanoTime();
      String detail = context.name() + " was closed; " + delayCause.describe();
      last = context.channels().detach();
      orderly =
          last != null
              && last.inFlight().size() == 0
              && last.outage().messages().isEmpty()
              && lock.state().sends();
      lock.changeState(PublisherState.Event.CLOSED);
      decider.rejectQueued(detail, now);
      if (last != null) {
        long unused = decider.endAllAttempts(last, Reason.CLOSED, detail);
      }
      unconfirmed = context.outcomes().reportNow(now);
    } finally {
      lock.unlock();
    }
    if (unconfirmed != null) {
      context.report(Event.Type.NOT_CONFIRMED, unconfirmed);
    }
    if (last != null && orderly) {
      long left = Math.max(MIN_CLOSE_NANOS, deadline - System.nanoTime());
      last.link().close(Duration.ofNanos(left));
    } else if (last != null) {
      last.link().abort();
    }
    closed.countDown();
    return true;
  }

  /**
   * Adds a timeout to the current {@link System#nanoTime}. Timeouts above 100 years are shortened
   * to avoid an overflow.
   */
  public static long deadline(Duration timeout) {
    return System.nanoTime() + Bounds.waitOf(timeout).toNanos();
  }
}
