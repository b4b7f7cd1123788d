package io.floatvalve.internal.publish.confirm;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.publish.admit.DelayCause;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;

/**
 * Enforces the publish timeout, so that every message gets an outcome even if the broker never
 * responds. An expired message that is still in the send queue becomes {@code NotSent}. One that
 * was sent becomes {@code Unknown}, because the broker may have stored it, or {@code Returned} if
 * the broker has already returned it. For a message that waits to be sent again, the outcome of an
 * earlier attempt takes precedence (see {@code FailedAttempts}).
 *
 * <p>The send queue accepts 1,000 messages at once, which a slow broker cannot confirm within one
 * timeout. So for the messages of {@code publishAll}, and for those of {@code publishAsync} unless
 * the application has set the timeout, each confirm of an earlier message restarts it. For a sent
 * message, only a confirm of the oldest one counts. Otherwise a message for a partition that hangs
 * would wait for as long as the other partitions work.
 *
 * <p>A timer task for each message would be expensive. So this class remembers only the earliest
 * deadline, and looks through the messages when that has passed. Guarded by the publisher's lock.
 */
public final class PublishTimeouts {
  private final PublisherContext context;
  private final PublisherSettings settings;
  private final PublisherLock lock;
  private final DelayCause delayCause;
  private final SendQueueAdmission admission;
  private final OutcomeDecider decider;
  private long nextNanos; // no message expires before this time

  public PublishTimeouts(
      PublisherContext context,
      DelayCause delayCause,
      SendQueueAdmission admission,
      OutcomeDecider decider,
      long now) {
    this.context = context;
    this.settings = context.settings();
    this.lock = context.lock();
    this.delayCause = delayCause;
    this.admission = admission;
    this.decider = decider;
    this.nextNanos = now + settings.timeout().toNanos();
  }

  /** Must be called for each message that enters the send queue. */
  public void add(PendingPublish pending) {
    assert lock.isHeld();
    if (pending.deadlineNanos() - nextNanos < 0) {
      nextNanos = pending.deadlineNanos();
    }
  }

  /** Sets the outcome of all messages whose publish timeout has expired. Called by the timer. */
  public void expireMessages(long now) {
    assert lock.isHeld();
    if (now - nextNanos < 0) {
      return;
    }
    long next = context.queue().removeExpired(now, pending -> decideNotSent(pending, now));
    PublisherChannel channel = context.channels().current();
    if (channel != null) {
      String detail =
          "no confirm within "
              + TimeText.of(settings.timeout())
              + (lock.state().sends() && !channel.outage().isActive()
                  ? ""
                  : "; " + delayCause.describe());
      next = Math.min(next, expireSent(channel, now, detail));
    }
    nextNanos = now + Math.min(next, settings.timeout().toNanos());
  }

  /**
   * Decides the outcome of sent messages whose publish timeout has expired. They still count as
   * unconfirmed until the broker confirms or nacks them.
   *
   * @param detail the error text for these outcomes
   * @return the nanoseconds until the next timeout expires; {@code Long.MAX_VALUE} for none
   */
  private long expireSent(PublisherChannel channel, long now, String detail) {
    channel.forEachInFlight(each -> each.restartTimeoutAt(channel.advancedNanos()));
    long next = Long.MAX_VALUE;
    for (PendingPublish pending : channel.undecided()) {
      long left = pending.deadlineNanos() - now;
      if (left > 0) {
        next = Math.min(next, left);
      } else {
        PublishOutcome end = pending.outcomeWithoutConfirm(Reason.TIMEOUT, detail);
        decider.setOutcome(pending, end, now);
      }
    }
    return next;
  }

  private void decideNotSent(PendingPublish pending, long now) {
    decider.setOutcome(pending, delayCause.outcomeAfterTimeout(pending.message()), now);
    admission.wakeIfHalfEmpty();
  }
}
