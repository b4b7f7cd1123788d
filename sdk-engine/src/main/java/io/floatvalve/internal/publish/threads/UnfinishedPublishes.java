package io.floatvalve.internal.publish.threads;

import io.floatvalve.internal.publish.message.CallbackQueue;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.util.CallbackWaits;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Waits for the messages of one publisher that had no outcome, or unfinished callbacks, when this
 * object was created. Later messages do not prolong the wait. Not thread-safe.
 */
public final class UnfinishedPublishes {
  private static final long POLL_MILLIS = 10;
  private static final long LOG_MILLIS = 200;

  private final CallbackQueue callbacks;
  private final OutcomeDispatcher dispatcher;
  private final List<PendingPublish> messages = new ArrayList<>();

  /** The caller holds the publisher's lock, so that no message moves on meanwhile. */
  public UnfinishedPublishes(
      List<PendingPublish> sent,
      SendQueue queue,
      OutcomeDispatcher dispatcher,
      CallbackQueue callbacks) {
    this.callbacks = callbacks;
    this.dispatcher = dispatcher;
    messages.addAll(sent);
    queue.addAllTo(messages);
    dispatcher.collectUnfinished(callbacks, messages);
  }

  /**
   * Waits until a {@link System#nanoTime}. An interrupt ends the wait, and stays set.
   *
   * @return how many messages are still unfinished
   */
  public int await(long deadline) {
    try {
      for (PendingPublish pending : messages) {
        if (Thread.currentThread().isInterrupted() || !awaitFinished(pending, deadline)) {
          break;
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    messages.removeIf(this::isFinished);
    return messages.size();
  }

  private boolean isFinished(PendingPublish pending) {
    // `isDone` completes a future that was left to a waiting thread.
    return pending.isDone() && pending.callbacksDone();
  }

  private void ignoreExitingCallbacks() {
    dispatcher.exiting(callbacks).forEach(each -> each.setExcludedFromFlush(true));
  }

  /** Returns false if the deadline has passed. */
  private boolean awaitFinished(PendingPublish pending, long deadline) throws InterruptedException {
    while (!isFinished(pending)) {
      long nanos = Math.min(CallbackWaits.EXIT_CHECK_NANOS, deadline - System.nanoTime());
      if (!awaitCallbacks(pending, System.nanoTime() + nanos)) {
        if (nanos <= 0) {
          return false;
        }
        ignoreExitingCallbacks();
      }
    }
    return true;
  }

  private boolean awaitCallbacks(PendingPublish pending, long deadline)
      throws InterruptedException {
    pending.awaitCompletion(deadline);
    while (!isFinished(pending)) {
      if (deadline - System.nanoTime() <= 0) {
        return false;
      }
      LockSupport.parkNanos(TimeUnit.MICROSECONDS.toNanos(100)); // a callback is still running
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
    }
    return true;
  }

  /**
   * Waits for callbacks for as long as they keep ending, because each may have to save a message
   * that was not confirmed. An interrupt ends the wait, and stays set.
   *
   * @return how many messages are still unfinished
   */
  public int awaitWhileCallbacksEnd() {
    int silentSeconds = 0;
    while (silentSeconds < CallbackWaits.SILENT_SECONDS
        && !messages.isEmpty()
        && !Thread.currentThread().isInterrupted()) {
      int before = messages.size();
      long endedOfAll = dispatcher.endedCount();
      boolean waitsForItsTurn = dispatcher.waitsForItsTurn(callbacks);
      boolean progress =
          await(System.nanoTime() + TimeUnit.SECONDS.toNanos(1)) < before
              || (waitsForItsTurn && dispatcher.endedCount() != endedOfAll);
      silentSeconds = progress ? 0 : silentSeconds + 1;
    }
    return messages.size();
  }

  /** Waits for the messages that keep the JVM alive. Their timeouts limit the wait. */
  void awaitBeforeExit() throws InterruptedException {
    messages.removeIf(each -> !each.keepsJvmAlive());
    boolean allConfirmed = true;
    for (PendingPublish pending : messages) {
      while (!pending.decided()) {
        Thread.sleep(POLL_MILLIS);
      }
      allConfirmed &= pending.isConfirmed();
    }
    int unused = awaitWhileCallbacksEnd();
    if (!allConfirmed) {
      Thread.sleep(LOG_MILLIS); // a daemon thread logs the warning
    }
  }
}
