package io.floatvalve.internal.publish.admit;

import io.floatvalve.internal.flow.SendBacklog;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.rate.RateLimits;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a published message enters the send queue, waits or is rejected. {@link
 * SendQueueAdmission} acts on the decision. This back pressure has two purposes.
 *
 * <p>First, it limits the memory of a publisher. The queue is full at 1,000 messages, or when the
 * queued and unconfirmed messages reach the {@code memoryLimit}, or the lower limit from the {@link
 * PublisherMemory}. Only callbacks of publish futures may go beyond 1,000 messages, because they
 * cannot wait, and one confirm can start thousands of them. Once a callback has published, other
 * callers leave space for it, and wait at a quarter of the memory limit. That ends when they have
 * published as much as the whole limit, and no callback has published again.
 *
 * <p>Second, it keeps a fast caller from queueing messages that would only time out. A caller waits
 * if the queued messages would need more than 75 % of the timeout at the application's own rate
 * limit, or longer than {@link SendBacklog#hasSpace} allows at the broker's rate. For example, with
 * a rate limit of 10 messages per second and a timeout of 30 s, at most about 225 messages are
 * queued.
 */
public final class AdmissionRule {
  /** The number of messages at which the send queue is full. */
  public static final int MAX_QUEUED = 1_000;

  /** The heap that a queued message needs beside its payload. */
  public static final int OVERHEAD_BYTES = 400;

  /** So many callers may always wait for as long as the broker keeps confirming. */
  private static final int FEW_CALLERS = 16;

  private static final int MANY_CALLERS = 10_000;

  // The shares of the heap that blocked callers may hold after half a timeout, and a whole one.
  private static final double EARLY_BLOCKED_SHARE = 0.5;
  private static final double LATE_BLOCKED_SHARE = 0.125;

  /** While callbacks publish, other callers get only the memory limit divided by this. */
  private static final int BESIDE_CALLBACKS = 4;

  private static final long USUAL_WAIT_NANOS = Duration.ofSeconds(1).toNanos();

  // The rate of the application's own limit is certain, so more of the timeout can be used.
  private static final double LIMITED_SHARE = 0.75;
  private static final int LIMITED_FACTOR = 7; // about 75 % of the timeout instead of 10 %

  enum Decision {
    ENTER,
    WAIT,
    REJECT_QUEUE_FULL,
    REJECT_TOO_MANY_WAITERS
  }

  enum Caller {
    BLOCKING,
    /** It would wait for space if it were not a callback of a publish future. */
    CALLBACK,
    /** Any caller of a publisher with {@code blockIfQueueFull(false)}. */
    NON_BLOCKING
  }

  /** The state of the publisher. A record of it would have to be allocated for each message. */
  interface Load {
    /** Returns how many threads wait for space in the send queue. */
    int waiters();

    /** Returns the bytes of all queued and unconfirmed messages. */
    long usedBytes();

    /** Returns the part of the used bytes that waits for an unavailable partition. */
    long unavailableBytes();

    boolean callbacksPublish();

    boolean isRateLimited();

    /** Returns null if the publisher cannot send. Otherwise its idle time, if any, ends now. */
    @Nullable SendBacklog backlogAt(long now);
  }

  private final PublisherSettings settings;
  private final long timeoutNanos;
  private final SendQueue queue;
  private final PublisherMemory memory;
  private final RateLimits limits;
  private final Load load;

  AdmissionRule(
      PublisherSettings settings,
      SendQueue queue,
      PublisherMemory memory,
      RateLimits limits,
      Load load) {
    this.settings = settings;
    this.timeoutNanos = settings.timeout().toNanos();
    this.queue = queue;
    this.memory = memory;
    this.limits = limits;
    this.load = load;
  }

  /**
   * Decides about a message at the time of its {@code queuedNanos}.
   *
   * @param overdue the message that has waited for a whole timeout, and enters next
   * @param ahead how many other callers come first. The queue must have space for their messages,
   *     too
   * @param queuedAtFirst the size of the queue when the caller arrived
   */
  Decision decide(
      Caller caller,
      PendingPublish pending,
      @Nullable PendingPublish overdue,
      int ahead,
      int queuedAtFirst) {
    if (overdue != pending && hasTooManyWaiters(pending.queuedNanos() - pending.calledNanos())) {
      return Decision.REJECT_TOO_MANY_WAITERS;
    }
    if (!hasSpace(caller, pending.bytes(), ahead)) {
      return caller == Caller.BLOCKING ? Decision.WAIT : Decision.REJECT_QUEUE_FULL;
    }
    boolean hasTurn =
        (overdue == null || overdue == pending)
            && (hasWaitedEnough(pending, queuedAtFirst) || isInTime(ahead, pending.queuedNanos()));
    return hasTurn || caller != Caller.BLOCKING ? Decision.ENTER : Decision.WAIT;
  }

  /** Returns whether a new message would fit into the queue, and be sent in time. */
  boolean admits(Caller caller, int bytes, int ahead, long now) {
    return hasSpace(caller, bytes, ahead) && isInTime(ahead, now);
  }

  /** Returns whether the send queue has reached half of one of its limits. */
  boolean isHalfFull(SendBacklog backlog) {
    return queue.size() > MAX_QUEUED / 2
        || load.usedBytes() > maxBytes(true) / 2
        || !leavesSpaceForCallbacks(2 * BESIDE_CALLBACKS)
        || !backlog.hasSpace(2L * queue.size(), 2 * queue.bytes());
  }

  /**
   * Returns how long a further message needs under the application's rate limit, or 0 if that limit
   * delays nothing. A twentieth of the timeout is added for the confirm.
   */
  long nanosAtRateLimit() {
    if (limits.isEmpty() || !load.isRateLimited()) {
      return 0;
    }
    double seconds =
        Math.max(
            queue.size() / limits.messagesPerSecond(),
            (double) queue.payloadBytes() / limits.bytesPerSecond());
    return (long) Math.min(seconds * 1e9, (double) timeoutNanos) + timeoutNanos / 20;
  }

  /** Returns the size of the largest message for which the {@code memoryLimit} leaves space. */
  long freeBytes() {
    long used = load.usedBytes();
    return used == 0 ? Long.MAX_VALUE : settings.memoryLimit().bytes() - used;
  }

  /**
   * Returns when a waiting caller must ask again if nobody wakes it, because the decision also
   * depends on how long it has waited. That is after a second, plus one for every 1,000 waiting
   * callers so that they leave the lock to others, and after each half of the timeout.
   */
  long nanosUntilNextDecision(PendingPublish pending, long now) {
    long usual = USUAL_WAIT_NANOS * (1 + load.waiters() / MAX_QUEUED);
    long half = timeoutNanos / 2;
    long untilNextHalf = half - (now - pending.calledNanos()) % half;
    return Math.min(Math.min(usual, untilNextHalf), pending.deadlineNanos() - now);
  }

  long maxBytes(boolean callerCanWait) {
    return memory.bytes(callerCanWait, load.unavailableBytes());
  }

  /** With a thread for each message, callers that never time out would fill the heap. */
  private boolean hasTooManyWaiters(long waitedNanos) {
    if (load.waiters() < FEW_CALLERS || waitedNanos < timeoutNanos / 2) {
      return false;
    }
    return waitedNanos < timeoutNanos
        ? memory.blockedShare() > EARLY_BLOCKED_SHARE
        : memory.blockedShare() > LATE_BLOCKED_SHARE || load.waiters() >= MANY_CALLERS;
  }

  /**
   * A message that is larger than the memory limit is accepted if no other message is queued or
   * unconfirmed. The last message may exceed the limit from the budget, so that a large one need
   * not wait until it is alone.
   */
  private boolean hasSpace(Caller caller, int bytes, int ahead) {
    long used = load.usedBytes();
    long limit = maxBytes(caller == Caller.BLOCKING);
    if (used > 0 && (used > limit || used + bytes > settings.memoryLimit().bytes())) {
      return false;
    }
    if (caller == Caller.CALLBACK) {
      return queue.size() < Math.max(MAX_QUEUED, limit / OVERHEAD_BYTES);
    }
    return queue.size() + ahead < MAX_QUEUED && leavesSpaceForCallbacks(BESIDE_CALLBACKS);
  }

  /** The messages of an unavailable partition do not count, or they would stop all others. */
  private boolean leavesSpaceForCallbacks(int divisor) {
    return !load.callbacksPublish()
        || load.usedBytes() - load.unavailableBytes() <= maxBytes(true) / divisor;
  }

  /**
   * A queue that a first burst has filled can need minutes to shrink. A message without a deadline
   * can afford to join it, so its caller continues after a second if the queue still gets shorter.
   */
  private boolean hasWaitedEnough(PendingPublish pending, int queuedAtFirst) {
    return pending.timeoutRestarts()
        && pending.queuedNanos() - pending.calledNanos() >= USUAL_WAIT_NANOS
        && queue.size() + 1 < queuedAtFirst;
  }

  /** Returns whether a further message could be sent in time. */
  private boolean isInTime(int ahead, long now) {
    SendBacklog backlog = load.backlogAt(now);
    if (backlog == null) {
      return true; // there is no rate to calculate with
    }
    long waiting = (long) queue.size() + ahead;
    if (limits.isEmpty() || !load.isRateLimited()) {
      return mayWait(backlog, waiting, queue.bytes(), now);
    }
    double seconds = LIMITED_SHARE * settings.timeout().toMillis() / 1e3;
    return waiting <= seconds * limits.messagesPerSecond()
        && queue.payloadBytes() <= seconds * limits.bytesPerSecond()
        && mayWait(backlog, waiting / LIMITED_FACTOR, queue.bytes() / LIMITED_FACTOR, now);
  }

  private static boolean mayWait(SendBacklog backlog, long messages, long bytes, long now) {
    return backlog.hasSpace(messages, bytes) || backlog.isSilent(now);
  }
}
