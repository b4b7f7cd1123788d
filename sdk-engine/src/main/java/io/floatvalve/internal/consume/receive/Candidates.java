package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.RetryTurns;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.spi.Turn;
import org.jspecify.annotations.Nullable;

/**
 * Finds the message whose turn it is, in memory or in the channel. {@link RetryTurns} decides
 * between due retries and new messages. Within each kind, those in memory go first.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class Candidates {
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final BackOffController backOff;
  private final RetryTurns turns;
  private final ChannelPoller poller;

  public Candidates(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      RetryTurns turns,
      ChannelPoller poller) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.backOff = backOff;
    this.turns = turns;
    this.poller = poller;
  }

  /** Returns null if there is none. If time alone can change that, a wake-up is scheduled. */
  @Nullable InboundDelivery poll(long now) {
    Turn turn = turns.next(now);
    InboundDelivery next = turn == Turn.RETRY && !unsettled.hasKept() ? dueRetry(now, false) : null;
    if (next == null) {
      next = unsettled.pollReady();
    }
    if (next == null) {
      next = poller.poll(turn, now);
    }
    return next == null ? withoutOtherMessages(turn, now) : next;
  }

  /** Polls only the channel. A message that is found there becomes ready. */
  void pollAhead(long now) {
    InboundDelivery next = poller.poll(turns.next(now), now);
    if (next != null) {
      unsettled.addReady(next);
    }
  }

  private @Nullable InboundDelivery withoutOtherMessages(Turn turn, long now) {
    if (turn == Turn.ONLY_NEW) {
      if (isAnyLeft()) {
        state.wakeAt(now + turns.nanosForNewMessage(now), now);
      }
      return null;
    }
    InboundDelivery next = dueRetry(now, true);
    if (backOff.hasWaiting()) {
      state.wakeAt(backOff.nextCheckNanos(now), now);
    }
    return next;
  }

  private boolean isAnyLeft() {
    ConsumerChannel channel = state.channel();
    return unsettled.dueRetries() > 0
        || backOff.hasWaiting()
        || (channel != null && !channel.isLost() && channel.link().waiting() > 0);
  }

  private @Nullable InboundDelivery dueRetry(long now, boolean alone) {
    InboundDelivery afterOutage = backOff.poll(now, alone && unsettled.dueRetries() == 0);
    if (afterOutage != null) {
      unsettled.addDueRetry(afterOutage);
    }
    InboundDelivery next = unsettled.pollDueRetry();
    if (next != null) {
      unsettled.changeStage(next, Stage.WAITING);
    }
    return next;
  }

  /** Must be called when a message starts, or joins a batch. */
  void admitted(InboundDelivery d, long now) {
    turns.selected(d, now);
  }

  boolean needsOwnCall(InboundDelivery d) {
    return turns.needsOwnCall(d);
  }

  boolean stoppedAtLimit() {
    return poller.stoppedAtLimit();
  }

  boolean isAtLimit() {
    return poller.isAtLimit();
  }
}
