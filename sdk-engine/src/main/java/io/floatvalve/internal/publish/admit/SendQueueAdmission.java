package io.floatvalve.internal.publish.admit;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.flow.SendBacklog;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.memory.CallbackBacklog;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.admit.AdmissionRule.Caller;
import io.floatvalve.internal.publish.admit.AdmissionRule.Decision;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.publish.state.FailFastRule;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.threads.OutcomeDispatcher;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.MessageBytes;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Blocks a thread that publishes until the {@link AdmissionRule} lets its message enter the send
 * queue.
 *
 * <p>A message gets the outcome {@code NotSent} instead if it is too large, the publisher is closed
 * or fenced, its timeout expires, the waiting thread is interrupted, or that rule or the {@link
 * FailFastRule} rejects it. Guarded by the publisher's lock, which is released while a thread
 * waits.
 */
public final class SendQueueAdmission implements AdmissionRule.Load {
  private final PublisherContext context;
  private final PublisherSettings settings;
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final SendQueue queue;
  private final PublisherMemory memory;
  private final RateLimits limits;
  private final RateLimitWait rateLimitWait;
  private final FailFastRule failFast;
  private final DelayCause delayCause;
  private final AdmissionRule rule;
  private final BlockedCallers blocked;
  private long reservedForBytes; // others leave space until they have published this many
  private int waiters; // threads that wait in awaitSpace

  /**
   * A message that has waited for a whole timeout, and enters next. Otherwise small messages could
   * take the space of a large one for ever, while their confirms restart its timeout.
   */
  private @Nullable PendingPublish overdue;

  public SendQueueAdmission(
      PublisherContext context,
      RateLimits limits,
      RateLimitWait rateLimitWait,
      FailFastRule failFast,
      DelayCause delayCause) {
    this.context = context;
    this.settings = context.settings();
    this.lock = context.lock();
    this.channels = context.channels();
    this.queue = context.queue();
    this.memory = context.memory();
    this.limits = limits;
    this.rateLimitWait = rateLimitWait;
    this.failFast = failFast;
    this.delayCause = delayCause;
    this.blocked = new BlockedCallers(lock.plain());
    this.rule = new AdmissionRule(settings, queue, memory, limits, this);
  }

  @Override
  public int waiters() {
    assert lock.isHeld();
    return waiters;
  }

  /**
   * Waits while too many outcomes wait for their callbacks. Caller must not hold the lock. This
   * wait is apart from that for the send queue, because it says nothing about the broker, and must
   * not hold up a blocking {@code publish}.
   *
   * @return null if the message may go on; otherwise its outcome
   */
  public @Nullable NotSent awaitCallbacks(PendingPublish pending) {
    CallbackBacklog backlog = pending.owner().callbacks().backlogOf(pending);
    if (backlog.hasSpace()) {
      return null;
    }
    HandlerPublishes call = HandlerPublishes.ofThisThread();
    Supplier<Boolean> wait =
        () ->
            caller() == Caller.BLOCKING
                ? backlog.awaitSpace(pending.owner().timeoutNanos())
                : !backlog.isFull();
    boolean admitted = call == null ? wait.get() : call.withoutTimeout(wait);
    pending.setQueuedNanos(System.nanoTime());
    pending.restartTimeoutAt(pending.queuedNanos());
    return admitted
        ? null
        : new NotSent(
            pending.message(),
            Thread.currentThread().isInterrupted() ? Reason.INTERRUPTED : Reason.QUEUE_FULL,
            "too many outcomes wait for their callbacks. A thread dump shows what holds them up");
  }

  /**
   * Waits until the send queue has space for a message.
   *
   * @return null if there is space; otherwise the outcome of the message
   */
  public @Nullable NotSent awaitSpace(PendingPublish pending) {
    assert lock.isHeld();
    Message message = pending.message();
    if (pending.payloadBytes() > settings.maxMessageBytes()) {
      String detail =
          "the payload has "
              + pending.payloadBytes()
              + " bytes, the limit is "
              + settings.maxMessageBytes();
      return new NotSent(message, Reason.TOO_LARGE, detail);
    }
    if (limits.needsLongerThan(settings.timeout().toNanos(), pending, pending.payloadBytes())) {
      String detail =
          "the payload has "
              + pending.payloadBytes()
              + " bytes, more than the rate limit allows within the timeout of "
              + TimeText.of(settings.timeout())
              + ". Raise the limit or the timeout";
      return new NotSent(message, Reason.TOO_LARGE, detail);
    }
    Caller caller = caller();
    NotSent notSent;
    try {
      notSent = waitOrReject(caller, pending);
    } finally {
      leave(pending);
    }
    pending.setSharesPayload(
        notSent == null && caller != Caller.BLOCKING && memory.tryShare(message.payload()));
    if (caller == Caller.CALLBACK) {
      reservedForBytes = rule.maxBytes(true);
    } else if (notSent == null) {
      reservedForBytes -= pending.bytes();
    }
    return notSent;
  }

  /** A thread that stops waiting, for whatever reason, wakes the next one while there is space. */
  private void leave(PendingPublish pending) {
    if (overdue == pending) {
      overdue = null;
    }
    if (blocked.remove(pending)) {
      wakeIfNotFull(pending.queuedNanos());
    }
  }

  private @Nullable NotSent waitOrReject(Caller caller, PendingPublish pending) {
    Message message = pending.message();
    int queuedAtFirst = queue.size();
    int ahead = waiters; // threads that are already waiting come first
    while (true) {
      if (!lock.state().accepts()) {
        return new NotSent(message, Reason.CLOSED, context.name() + " is closed");
      }
      if (channels.isFenced()) {
        return new NotSent(message, Reason.CLOSED, channels.lastLoss());
      }
      if (pending.nanosLeft(pending.queuedNanos()) <= 0) {
        return delayCause.outcomeAfterTimeout(message);
      }
      if (failFast.rejects()) {
        context.outcomes().countFailedFast();
        return delayCause.outcomeOfFailFast(message);
      }
      if (overdue == null
          && pending.queuedNanos() - pending.calledNanos() >= settings.timeout().toNanos()) {
        overdue = pending;
      }
      Decision decision = rule.decide(caller, pending, overdue, ahead, queuedAtFirst);
      if (decision == Decision.ENTER) {
        return null;
      }
      if (decision != Decision.WAIT) {
        return rejected(message, decision);
      }
      if (!awaitSignal(pending)) {
        return new NotSent(
            message, Reason.INTERRUPTED, "interrupted while waiting for space in the send queue");
      }
      ahead = 0;
    }
  }

  /** Returns false if the thread was interrupted. */
  private boolean awaitSignal(PendingPublish pending) {
    byte[] payload = pending.message().payload();
    context.ticks().wake();
    waiters++;
    memory.addBlocked(payload);
    try {
      blocked.await(pending, rule.nanosUntilNextDecision(pending, System.nanoTime()));
      pending.setQueuedNanos(System.nanoTime());
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } finally {
      waiters--;
      memory.removeBlocked(payload);
    }
  }

  private NotSent rejected(Message message, Decision decision) {
    boolean full = decision == Decision.REJECT_QUEUE_FULL;
    Reason reason = full ? Reason.QUEUE_FULL : delayCause.reason();
    String problem = full ? describeFullQueue() : "too many callers wait";
    return new NotSent(message, reason, problem + "; " + delayCause.describe());
  }

  private String describeFullQueue() {
    long limit = rule.maxBytes(false);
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

  /** Returns whether {@link #awaitSpace} would return at once. */
  public boolean hasSpace(Message message, long now) {
    return overdue == null && rule.admits(caller(), MessageBytes.of(message), waiters, now);
  }

  private Caller caller() {
    if (!settings.blockIfQueueFull()) {
      return Caller.NON_BLOCKING;
    }
    return OutcomeDispatcher.isInCallback() ? Caller.CALLBACK : Caller.BLOCKING;
  }

  /** Returns whether messages wait for the broker, and not only a moment for the sender thread. */
  public boolean hasBacklog(boolean windowIsFull) {
    assert lock.isHeld();
    return waiters > 0 || queue.size() > (windowIsFull ? 0 : AdmissionRule.MAX_QUEUED / 4);
  }

  @Override
  public long usedBytes() {
    return queue.bytes() + channels.latest().inFlight().bytes() + unavailableBytes();
  }

  @Override
  public long unavailableBytes() {
    return channels.latest().outage().bytes();
  }

  @Override
  public boolean callbacksPublish() {
    return reservedForBytes > 0;
  }

  @Override
  public boolean isRateLimited() {
    return rateLimitWait.isRateLimited();
  }

  @Override
  public @Nullable SendBacklog backlogAt(long now) {
    PublisherChannel channel = channels.current();
    if (channel == null || !lock.state().sends()) {
      return null;
    }
    if (queue.size() == 0 && channel.inFlight().size() == 0) {
      channel.window().sendingFirst(now); // until the sender runs, the idle time looks like silence
    }
    return channel.window().backlog();
  }

  /**
   * If the send queue is at most half full, begins to wake the threads that wait for space. Must be
   * called after a message was dequeued, confirmed or rejected.
   */
  public void wakeIfHalfEmpty() {
    assert lock.isHeld();
    // Waking a thread after each message would cost two thread switches per message. So wait until
    // the queue is half empty, or until the timer wakes the threads.
    if (blocked.allSleep() && !rule.isHalfFull(channels.latest().window().backlog())) {
      wakeIfNotFull(System.nanoTime());
    }
  }

  /** Wakes the first thread whose message can enter the send queue. The timer calls it too. */
  public void wakeIfNotFull(long now) {
    assert lock.isHeld();
    if (!blocked.allSleep()) {
      return;
    }
    PendingPublish next =
        overdue == null ? blocked.next(rule.freeBytes(), now + rule.nanosAtRateLimit()) : overdue;
    if (next != null && rule.admits(Caller.BLOCKING, next.bytes(), 0, now)) {
      blocked.wake(next);
    }
  }

  /** Wakes all waiting threads, because their messages are now rejected. */
  public void wakeAll() {
    assert lock.isHeld();
    blocked.wakeAll();
  }
}
