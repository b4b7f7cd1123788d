package io.floatvalve.internal.publish.confirm;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.internal.publish.message.FailedAttempts;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.publish.state.FailFastRule;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.state.PublisherState;
import io.floatvalve.internal.util.Backoff;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides what happens to a message when an attempt to publish it has ended: it gets its final
 * outcome, or is sent again. By default, the result of the first attempt is final. It is counted,
 * and passed to the {@code OutcomeDispatcher} or to a waiting thread. No callback of the
 * application runs here, because this class is guarded by the publisher's lock.
 *
 * <p>With {@code resendUnconfirmed(true)}, a message that was nacked or whose result is unknown
 * returns to the send queue instead, until the publish timeout expires or the publisher is closed.
 * After a lost connection it is sent again without a delay, and otherwise after one that doubles
 * from 100 ms to 5 s. A message that was unconfirmed when its channel was closed may be the cause,
 * so from then on it is always delayed and sent alone.
 *
 * <p>What an ordered handler publishes is sent again after a lost connection even without that
 * setting. Otherwise its later messages, which are still in the send queue, would be stored before
 * the handler's next attempt repeats the lost ones. This happens only once, because the message may
 * be what breaks the connection. And it happens only while the handler's own channel is connected,
 * because another instance may otherwise have published newer messages. The blocking {@code
 * publish} has no later messages, so it needs no such rule.
 */
public final class OutcomeDecider {
  private static final long FIRST_RESEND_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long LAST_RESEND_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final PublisherContext context;
  private final PublisherLock lock;
  private final SendQueue queue;
  private final FailFastRule failFast;
  private final OutcomeWaiters waits;
  private final boolean resends;
  private long resent;
  private volatile long progressNanos = System.nanoTime();
  // A linked list of the messages that have an outcome, but were not passed to the dispatcher yet.
  private @Nullable PendingPublish first;
  private @Nullable PendingPublish last;

  public OutcomeDecider(PublisherContext context, FailFastRule failFast, OutcomeWaiters waits) {
    this.context = context;
    this.lock = context.lock();
    this.queue = context.queue();
    this.failFast = failFast;
    this.waits = waits;
    this.resends = context.settings().resendUnconfirmed();
  }

  /**
   * Returns when the broker or its client has last confirmed a message, or rejected it for good.
   * Needs no lock.
   */
  public long progressNanos() {
    return progressNanos;
  }

  public long resendCount() {
    return resent;
  }

  /**
   * Must be called when an attempt to publish a message has ended. Decides the outcome of the
   * message, or puts the message back into the send queue.
   *
   * @param outcome the result of this attempt
   */
  public void attemptEnded(PendingPublish pending, PublishOutcome outcome, long now) {
    assert lock.isHeld();
    if (lock.state() != PublisherState.CLOSED
        && outcome instanceof Unconfirmed failed
        && isSentAgain(pending, failed)) {
      resend(pending, failed, now);
    } else {
      if (outcome.kind() != Kind.UNKNOWN && now - progressNanos > 0) {
        progressNanos = now;
      }
      setOutcome(pending, outcome, now);
    }
  }

  private boolean isSentAgain(PendingPublish pending, Unconfirmed failed) {
    boolean keepsOrder =
        pending.orderedInput() != null
            && !pending.callerWaits()
            && pending.failedAttempts() == null
            && failed.reason() == Reason.CONNECTION_LOST;
    return (resends || keepsOrder)
        && (failed.kind() == Kind.NACKED || failed.kind() == Kind.UNKNOWN);
  }

  /** Returns whether a message in the send queue must no longer be sent again. */
  public boolean isResendOutdated(PendingPublish pending) {
    var input = pending.orderedInput();
    return input != null && pending.failedAttempts() != null && !resends && !input.isConnected();
  }

  private void resend(PendingPublish pending, Unconfirmed failed, long now) {
    FailedAttempts attempts = pending.failedAttempts();
    if (attempts == null) {
      attempts = new FailedAttempts();
      pending.setFailedAttempts(attempts);
    }
    attempts.add(failed);
    attempts.setMustBeSentAlone(
        attempts.mustBeSentAlone() || failed.reason() == Reason.CHANNEL_CLOSED);
    // After a lost connection, messages are sent again immediately, in their original order.
    boolean atOnce = failed.reason() == Reason.CONNECTION_LOST && !attempts.mustBeSentAlone();
    attempts.setNextAttemptNanos(
        atOnce
            ? now
            : now + Backoff.nanos(FIRST_RESEND_NANOS, LAST_RESEND_NANOS, attempts.attempts(), 0));
    pending.setReturned(null);
    pending.setTimeoutRestarts(false); // it would never end while other messages are confirmed
    resent++;
    queue.addDelayed(pending);
    context.ticks().wake();
  }

  /**
   * Must be called when a channel was lost or closed. Each unconfirmed message gets an outcome, or
   * is sent again on the next channel.
   *
   * @return how many unconfirmed messages had no outcome before this call
   */
  public long endAllAttempts(PublisherChannel channel, Reason reason, String detail) {
    assert lock.isHeld();
    long now = System.nanoTime();
    long count = 0;
    PendingPublish pending = channel.removeOldest();
    while (pending != null) {
      if (!pending.decided()) { // otherwise its timeout has already expired
        pending.restartTimeoutAt(channel.advancedNanos());
        attemptEnded(pending, pending.outcomeWithoutConfirm(reason, detail), now);
        count++;
      }
      pending = channel.removeOldest();
    }
    return count;
  }

  /** Empties the send queue, because the publisher will never send again. */
  public void rejectQueued(String detail, long now) {
    assert lock.isHeld();
    while (queue.size() > 0) {
      PendingPublish pending =
          queue.first() == null ? Objects.requireNonNull(queue.removeDelayed()) : queue.remove();
      setOutcome(
          pending, new PublishOutcome.NotSent(pending.message(), Reason.CLOSED, detail), now);
    }
  }

  /** Returns the messages that were queued before the broker was asked for their missing topic. */
  public void returnQueued(long askedNanos, String detail, long now) {
    assert lock.isHeld();
    for (var next = queue.first();
        next != null && askedNanos - next.queuedNanos() >= 0;
        next = queue.first()) {
      attemptEnded(queue.remove(), new PublishOutcome.Returned(next.message(), detail), now);
    }
  }

  /** Sets the outcome of a message, but runs no callback. See {@link #dispatch}. */
  public void setOutcome(PendingPublish pending, PublishOutcome outcome, long now) {
    assert lock.isHeld();
    PublishOutcome all =
        pending.failedAttempts() == null ? outcome : pending.failedAttempts().combine(outcome);
    pending.setWaiterCompletes(
        !pending.hidden() && pending.waiter() != null && pending.getNumberOfDependents() == 0);
    pending.setDecidedNanos(now);
    pending.setOutcome(all);
    failFast.messageEnded();
    context.outcomes().count(all);
    if (all.kind() == Kind.CONFIRMED) {
      context.latency().recordPublishTime(now - pending.intendedNanos());
    } else {
      context
          .latency()
          .recordUnconfirmed(now - pending.intendedNanos(), all.kind() == Kind.RETURNED);
    }
    if (pending.hidden()) {
      pending.completeWithOutcome();
    } else if (!pending.waiterCompletes() && pending.callerWaits()) {
      context.threads().dispatcher().add(pending, pending);
    } else if (!pending.waiterCompletes()) {
      if (last == null) {
        first = pending;
      } else {
        last.setNext(pending);
      }
      last = pending;
    }
    waits.wakeWaiters(pending);
  }

  /**
   * Passes the messages that have an outcome to the dispatcher, which completes their futures.
   * Never throws.
   */
  public void dispatch() {
    assert lock.isHeld();
    PendingPublish from = first;
    PendingPublish to = last;
    first = null;
    last = null;
    if (from != null && to != null) {
      context.threads().dispatcher().add(from, to); // under the lock, to keep the order
    }
  }
}
