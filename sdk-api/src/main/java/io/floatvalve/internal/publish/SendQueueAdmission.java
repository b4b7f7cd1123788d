package io.floatvalve.internal.publish;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.flow.SendBacklog;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.util.HeapBudget;
import java.util.concurrent.locks.Condition;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a published message may enter the send queue, and blocks the calling thread until
 * it may. This back pressure limits the memory of a publisher, and keeps a fast caller from
 * queueing messages that would only time out.
 *
 * <p>The queue is full at 1,000 messages, or when the queued and unconfirmed payloads reach the
 * {@code memoryLimit}, or the lower limit from the {@link HeapBudget}. A caller also waits if the
 * queued messages would take too long to send: more than 75 % of the timeout at the application's
 * own rate limit, or more than {@link SendBacklog#hasSpace} allows at the broker's rate. For
 * example, with a rate limit of 10 messages per second and a timeout of 30 s, at most about 225
 * messages are queued.
 *
 * <p>A callback of a publish future cannot wait, and one confirm can start thousands of them. So a
 * callback may fill the queue beyond 1,000 messages, up to the {@code memoryLimit}. Once a callback
 * has published, other callers wait at a quarter of that limit, so that they leave space for it.
 * That ends when they have published as much as the whole limit, and no callback has published
 * again.
 *
 * <p>A message gets the outcome {@code NotSent} instead if it is too large, the publisher is closed
 * or fenced, its timeout expires, the waiting thread is interrupted, or the queue is full and the
 * caller must not block. A caller must not block with {@code blockIfQueueFull(false)}, or in a
 * callback of a publish future. Guarded by the engine's lock, which is released while a thread
 * waits.
 */
final class SendQueueAdmission {
  /** The number of messages at which the send queue is full. */
  static final int MAX_QUEUED = 1_000;

  /** The heap that a queued message needs beside its payload. */
  static final int OVERHEAD_BYTES = 400;

  /** So many callers may always wait for as long as the broker keeps confirming. */
  private static final int FEW_CALLERS = 16;

  private static final int MANY_CALLERS = 10_000;
  private static final long USUAL_WAIT_NANOS = 1_000_000_000;

  // The rate of the application's own limit is certain, so more of the timeout can be used.
  private static final double LIMITED_SHARE = 0.75;
  private static final int LIMITED_FACTOR = 7; // about 75 % of the timeout instead of 10 %

  private final PublisherEngine engine;
  private final SendLoop sending;
  private final PublisherSettings settings;
  private final HeapBudget.OfPublisher memory;
  private final SendQueue queue;
  private final RateLimits limits;
  private final DelayCause delayCause;
  private final Condition space;
  private long reservedForBytes; // others leave space until they have published this many
  private int waiters; // threads that wait in awaitSpace

  /**
   * A message that has waited for a whole timeout, and enters next. Otherwise small messages could
   * take the space of a large one for ever, while their confirms restart its timeout.
   */
  private @Nullable PendingPublish overdue;

  SendQueueAdmission(
      PublisherEngine engine,
      SendLoop sending,
      SendQueue queue,
      RateLimits limits,
      DelayCause delayCause,
      Condition space) {
    this.engine = engine;
    this.sending = sending;
    this.settings = engine.settings();
    this.memory = engine.memory();
    this.queue = queue;
    this.limits = limits;
    this.delayCause = delayCause;
    this.space = space;
  }

  /** Returns how many threads wait for space in the send queue. */
  int waiters() {
    assert engine.holdsLock();
    return waiters;
  }

  /**
   * Waits until the send queue has space for a message.
   *
   * @return null if there is space; otherwise the outcome of the message
   */
  @Nullable NotSent awaitSpace(PendingPublish pending) {
    assert engine.holdsLock();
    Message message = pending.message();
    if (pending.bytes > settings.maxMessageBytes()) {
      String detail =
          "the payload has " + pending.bytes + " bytes, the limit is " + settings.maxMessageBytes();
      return new NotSent(message, Reason.TOO_LARGE, detail);
    }
    if (limits.needsLongerThan(settings.timeout().toNanos(), pending, pending.bytes)) {
      String detail =
          "the payload has "
              + pending.bytes
              + " bytes, more than the rate limit allows within the timeout of "
              + settings.timeout()
              + ". Raise the limit or the timeout";
      return new NotSent(message, Reason.TOO_LARGE, detail);
    }
    NotSent notSent = waitOrReject(pending);
    pending.sharesPayload = notSent == null && !mayBlock() && memory.tryShare(message.payload());
    if (isChained()) {
      reservedForBytes = maxBytes(true);
    } else if (notSent == null) {
      reservedForBytes -= pending.bytes;
    }
    if (overdue == pending) {
      overdue = null;
    }
    return notSent;
  }

  private @Nullable NotSent waitOrReject(PendingPublish pending) {
    Message message = pending.message();
    int queuedAtFirst = queue.size();
    int ahead = waiters; // threads that are already waiting come first
    while (true) {
      if (!engine.state().accepts()) {
        return new NotSent(message, Reason.CLOSED, engine + " is closed");
      }
      if (engine.recovery().isFenced()) {
        return new NotSent(message, Reason.CLOSED, engine.recovery().lastLoss());
      }
      if (pending.nanosLeft(pending.queuedNanos) <= 0) {
        return delayCause.outcomeAfterTimeout(message);
      }
      long waited = pending.queuedNanos - pending.calledNanos;
      if (waited >= engine.timeoutNanos() && overdue == null) {
        overdue = pending;
      } else if (overdue != pending && hasTooManyWaiters(waited)) {
        return new NotSent(
            message, delayCause.reason(), "too many callers wait; " + delayCause.describe());
      }
      if (hasSpace(pending.bytes, ahead)
          && (hasTurn(pending, ahead, queuedAtFirst) || !mayBlock())) {
        return null;
      }
      if (!mayBlock()) {
        return new NotSent(
            message, Reason.QUEUE_FULL, describeFullQueue() + "; " + delayCause.describe());
      }
      ahead = 0;
      waiters++;
      memory.addBlocked(message.payload());
      try {
        long unused =
            space.awaitNanos(Math.min(USUAL_WAIT_NANOS, pending.deadlineNanos - System.nanoTime()));
        pending.queuedNanos = System.nanoTime();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return new NotSent(
            message, Reason.INTERRUPTED, "interrupted while waiting for space in the send queue");
      } finally {
        waiters--;
        memory.removeBlocked(message.payload());
      }
    }
  }

  private String describeFullQueue() {
    long limit = maxBytes(false);
    if (usedBytes() <= limit
        || limit >= settings.memoryLimit().bytes()
        || memory.usedByOthers() <= limit) {
      return "the send queue is full";
    }
    return "the send queue is full at "
        + TextFormat.bytes(limit)
        + ", because other publishers have used up the memory that all of them share. Give this"
        + " publisher a memoryLimit of its own, or raise the heap";
  }

  /** With a thread for each message, callers that never time out would fill the heap. */
  private boolean hasTooManyWaiters(long waitedNanos) {
    if (waiters < FEW_CALLERS || waitedNanos < engine.timeoutNanos() / 2) {
      return false;
    }
    return waitedNanos < engine.timeoutNanos()
        ? memory.blockedShare() > 0.5
        : memory.blockedShare() > 0.125 || waiters >= MANY_CALLERS;
  }

  /**
   * A queue that a first burst has filled can need minutes to shrink. A message without a deadline
   * can afford to join it, so its caller continues after a second if the queue still gets shorter.
   */
  private boolean hasTurn(PendingPublish pending, int ahead, int queuedAtFirst) {
    boolean hasWaitedEnough =
        pending.timeoutRestarts
            && pending.queuedNanos - pending.calledNanos >= USUAL_WAIT_NANOS
            && queue.size() + 1 < queuedAtFirst;
    return (overdue == null || overdue == pending)
        && (hasWaitedEnough || isInTime(ahead, pending.queuedNanos));
  }

  /**
   * Returns whether there is space for a message in the queue. A message that is larger than the
   * memory limit is accepted if no other message is queued or unconfirmed. The last message may
   * exceed the limit from the budget, so that a large one need not wait until it is alone.
   *
   * @param ahead how many other callers already wait for space. The queue must have space for their
   *     messages, too
   */
  private boolean hasSpace(int bytes, int ahead) {
    long used = usedBytes();
    long limit = maxBytes(mayBlock());
    if (used > 0 && (used > limit || used + bytes > settings.memoryLimit().bytes())) {
      return false;
    }
    if (isChained()) {
      return queue.size() < Math.max(MAX_QUEUED, limit / OVERHEAD_BYTES);
    }
    return queue.size() + ahead < MAX_QUEUED && leavesSpaceForChains(4);
  }

  /** The messages of an unavailable partition do not count, or they would stop all others. */
  private boolean leavesSpaceForChains(int divisor) {
    return reservedForBytes <= 0
        || queue.bytes() + engine.recovery().latest().inFlight().bytes()
            <= maxBytes(true) / divisor;
  }

  /** Returns whether the caller would wait for space if it were not a callback. */
  private boolean isChained() {
    return settings.blockIfQueueFull() && OutcomeDispatcher.isInCallback();
  }

  /** Returns whether {@link #awaitSpace} would return at once. */
  boolean hasSpace(Message message, long now) {
    return overdue == null && hasSpace(message.payload().length, waiters) && isInTime(waiters, now);
  }

  private boolean mayBlock() {
    return settings.blockIfQueueFull() && !OutcomeDispatcher.isInCallback();
  }

  /**
   * Returns whether a further message could be sent in time. True while the publisher cannot send,
   * because there is no rate to calculate with.
   */
  private boolean isInTime(int ahead, long now) {
    ConfirmTracker channel = engine.channel();
    if (channel == null || !engine.state().sends()) {
      return true;
    }
    if (queue.size() == 0 && channel.inFlight().size() == 0) {
      channel.window().sendingFirst(now); // until the sender runs, the idle time looks like silence
    }
    long waiting = (long) queue.size() + ahead;
    if (limits.isEmpty() || !sending.isRateLimited()) {
      return mayWait(channel.window().backlog(), waiting, queue.bytes(), now);
    }
    double seconds = LIMITED_SHARE * settings.timeout().toMillis() / 1e3;
    return waiting <= seconds * limits.messagesPerSecond()
        && queue.bytes() <= seconds * limits.bytesPerSecond()
        && mayWait(
            channel.window().backlog(),
            waiting / LIMITED_FACTOR,
            queue.bytes() / LIMITED_FACTOR,
            now);
  }

  private static boolean mayWait(SendBacklog backlog, long messages, long bytes, long now) {
    return backlog.hasSpace(messages, bytes) || backlog.isSilent(now);
  }

  /** Returns whether messages wait for the broker, and not only a moment for the sender thread. */
  boolean hasBacklog(boolean windowIsFull) {
    assert engine.holdsLock();
    return waiters > 0 || queue.size() > (windowIsFull ? 0 : MAX_QUEUED / 4);
  }

  private long maxBytes(boolean callerCanWait) {
    return memory.bytes(callerCanWait, engine.recovery().latest().outage().bytes());
  }

  long usedBytes() {
    ConfirmTracker channel = engine.recovery().latest();
    return queue.bytes() + channel.inFlight().bytes() + channel.outage().bytes();
  }

  /**
   * If the send queue is at most half full, wakes the threads that wait for space. Must be called
   * after a message was dequeued, confirmed or rejected.
   */
  void wakeIfHalfEmpty() {
    assert engine.holdsLock();
    // Waking a thread after each message would cost two thread switches per message. So wait until
    // the queue is half empty, or until the timer wakes the threads.
    if (waiters > 0 && !isHalfFull()) {
      space.signalAll();
    }
  }

  /** Returns whether the send queue has reached half of one of its limits. */
  private boolean isHalfFull() {
    assert engine.holdsLock();
    return queue.size() > MAX_QUEUED / 2
        || usedBytes() > maxBytes(true) / 2
        || !leavesSpaceForChains(8)
        || !engine
            .recovery()
            .latest()
            .window()
            .backlog()
            .hasSpace(2L * queue.size(), 2 * queue.bytes());
  }

  /** If the send queue is not full, wakes the threads that wait for space. Called by the timer. */
  void wakeIfNotFull(long now) {
    assert engine.holdsLock();
    if (waiters > 0 && hasSpace(0, 0) && isInTime(0, now)) {
      space.signalAll();
    }
  }

  /** Wakes all waiting threads, because the publisher was closed. */
  void wakeAll() {
    assert engine.holdsLock();
    space.signalAll();
  }
}
