package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.BatchTurns;
import io.floatvalve.internal.consume.settle.Acknowledger;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.OpenBatch;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides which message, or which batch, a free handler gets next. It takes the messages in the
 * order of the {@link Candidates}.
 *
 * <p>This is the one place that applies the conditions for starting a message. If a condition ends
 * at a known time, a wake-up is scheduled.
 *
 * <ul>
 *   <li>The consumer must not be paused, neither by the application nor by backing off.
 *   <li>No earlier message may have to be handled first: see {@link OrderCheck}.
 *   <li>The rate limits must allow it.
 *   <li>The {@link CrashGuard} must not be running another message alone.
 * </ul>
 *
 * <p>It drops messages that the broker may have given to another consumer meanwhile. Guarded by the
 * consumer's lock.
 */
public final class MessageSelector {

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final KeyOrder keys;
  private final OpenBatch batch;
  private final WaitingDeliveries waiting;
  private final BackOffController backOff;
  private final BatchTurns turns;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final CrashGuard crashes;
  private final OrderCheck order;
  private final Candidates candidates;

  private @Nullable InboundDelivery offered; // follows a message of its key into the open batch

  public MessageSelector(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      BatchTurns turns,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      CrashGuard crashes,
      OrderCheck order,
      Candidates candidates) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.keys = held.keys();
    this.batch = held.batch();
    this.waiting = held.waiting();
    this.backOff = backOff;
    this.turns = turns;
    this.statistics = statistics;
    this.acknowledger = acknowledger;
    this.crashes = crashes;
    this.order = order;
    this.candidates = candidates;
  }

  /**
   * Returns whether a message waits only for a handler or a rate limit. Due retries do not count,
   * because the timer makes them due just before it samples the idle handlers.
   */
  public boolean hasReady() {
    return offered != null || unsettled.ready() > 0;
  }

  private boolean hasReadyOrDue() {
    return hasReady() || unsettled.dueRetries() > 0;
  }

  /**
   * Removes all waiting messages, because the channel was lost or the consumer closes. The broker
   * redelivers them.
   */
  public void clear() {
    waiting.setOverLimit(null);
    var unused = batch.removeAll();
    offered = null;
    unsettled.clearReady();
    backOff.clear();
    keys.clearWaiting();
    crashes.endCalls(System.nanoTime());
  }

  /**
   * Must be called when the consumer closes. If a message waits because of a limit, adds this
   * message to {@code unsettled}, so that the message is requeued.
   */
  public void close() {
    InboundDelivery large = waiting.overLimit();
    if (large != null) {
      unsettled.add(large, Stage.WAITING);
    }
    clear();
  }

  /** Returns whether a free handler would find nothing until a pause, a delay or a batch ends. */
  public boolean waitsOnlyForTime(ReceiveLink link, long now) {
    boolean blocked = candidates.stoppedAtLimit() || order.blocksAllMessages();
    return backOff.rule().pauseLeft(now) > 0
        || (!hasReadyOrDue()
            && !backOff.isDue(now, true)
            && !batch.isDue(now)
            && (link.waiting() == 0 || blocked));
  }

  public void skipBatchWait() {
    batch.skipWait();
  }

  /**
   * Returns the messages for the next call of the handler, or null. The lock is released while the
   * key function of the application runs.
   */
  public @Nullable List<InboundDelivery> next(long now) {
    assert state.isLocked();
    crashes.endCalls(now);
    long pause = backOff.rule().pauseLeft(now);
    if (pause > 0) {
      state.wakeAt(now + pause, now);
      return null;
    }
    if (settings.batchSize() > 1 && !probesAlone(now)) {
      return nextBatch(now);
    }
    InboundDelivery next = nextStartable(now);
    if (next == null) {
      return null;
    }
    turns.callStarts(batch.isFull(), now);
    start(next, now);
    return List.of(next);
  }

  /** In an outage, one message tests the dependency as well as a batch, and holds up no others. */
  private boolean probesAlone(long now) {
    return waiting.inOpenBatch() == 0 && backOff.rule().isProbing(now);
  }

  private void start(InboundDelivery d, long now) {
    unsettled.start(d, settings.pulls() ? null : Thread.currentThread(), now);
    statistics.recordStart(d, now);
  }

  private @Nullable List<InboundDelivery> nextBatch(long now) {
    for (InboundDelivery d = nextStartable(now); d != null; d = nextStartable(now)) {
      if (candidates.needsOwnCall(d) && !d.crashes().runsAlone() && !batch.has(d.key())) {
        return startBesideBatch(d, now);
      }
      batch.add(d);
      if (d.crashes().runsAlone()) {
        batch.skipWait();
        break;
      }
      offerToBatch(d.key());
    }
    if (batch.messages().isEmpty() || state.isStopped()) {
      return null;
    }
    long wait = batch.mustStart() ? 0 : Math.max(batch.dueNanos() - now, turns.nanosToCollect(now));
    if (wait > 0 && canMoreJoin()) {
      state.wakeAt(now + wait, now);
      return null;
    }
    turns.callStarts(batch.isFull(), now);
    cancelOffer();
    List<InboundDelivery> messages = batch.removeAll();
    messages.removeIf(this::dropIfRevoked);
    messages.forEach(each -> start(each, now));
    return messages.isEmpty() ? nextBatch(now) : messages;
  }

  private List<InboundDelivery> startBesideBatch(InboundDelivery d, long now) {
    start(d, now);
    if (waiting.inOpenBatch() > 0) {
      state.wakeSoon(); // another handler must take the batch when it is due
    } else {
      turns.callStarts(batch.isFull(), now);
    }
    return List.of(d);
  }

  /** Another consumer may have this message, and later ones of its key. */
  private boolean dropIfRevoked(InboundDelivery d) {
    boolean overtaken = settings.ordering() != Ordering.NONE && d.channel().isLost();
    if (!overtaken && !d.received().isRevoked()) {
      return false;
    }
    d.channel().link().forget(d.received());
    acknowledger.remove(d, overtaken ? Outcome.LOST : Outcome.REQUEUED);
    return true;
  }

  /** If the open batch has this key, makes the next message with the key the next one to join. */
  private void offerToBatch(KeyOrder.@Nullable Key key) {
    InboundDelivery next =
        key != null && !batch.isFull() && offered == null && batch.has(key)
            ? keys.share(key)
            : null;
    if (next != null) {
      unsettled.changeStage(next, Stage.WAITING);
      offered = next;
    }
  }

  /** A rate limit has kept the offered message from joining, so it waits for its key again. */
  private void cancelOffer() {
    if (offered != null) {
      var unused = keys.putBack(offered);
      offered = null;
    }
  }

  private boolean canMoreJoin() {
    return hasReadyOrDue() || !candidates.isAtLimit();
  }

  private @Nullable InboundDelivery nextStartable(long now) {
    while (!state.isStopped() && !batch.isFull()) {
      InboundDelivery next = offered;
      if (next != null) {
        offered = isAdmitted(next, now) ? null : next;
        return offered == null ? next : null;
      }
      next = candidates.poll(now);
      if (next == null) {
        return null;
      }
      if (dropIfRevoked(next)) {
        continue;
      }
      // Without a key, the order is checked each time: the key function may have failed, or another
      // delivery of this message may be in a handler now.
      if (next.key() == null && order.mustWaitForKeyFunction()) {
        unsettled.keepReady(next);
        return null;
      }
      if (next.key() == null && !order.admit(next)) {
        offerToBatch(next.key());
      } else if (!yieldsToANewMessage(next, now)) {
        // Other threads may have stopped the consumer or filled the batch during the key function.
        if (!state.isStopped() && !batch.isFull() && isAdmitted(next, now)) {
          return next;
        }
        unsettled.keepReady(next);
        return null;
      }
    }
    return null;
  }

  /**
   * Lets a redelivered message wait as if it had failed, so that a new one tests the outage. An
   * instance that takes over first receives all that has kept failing in its predecessor, and would
   * pause after each of these messages.
   */
  private boolean yieldsToANewMessage(InboundDelivery d, long now) {
    boolean yields =
        backOff.rule().isOutage()
            && d.received().redelivered()
            && !d.outage().hasFailed()
            && settings.ordering() == Ordering.BY_KEY
            && d.channel().link().limits().mayLookBehindRedeliveries();
    if (yields) {
      d.setOutage(d.outage().withLast(backOff.rule().failureAt(now, null)));
      unsettled.changeStage(d, Stage.DELAYED);
      backOff.add(d);
    }
    return yields;
  }

  /**
   * Rate limits apply at the start, because messages that waited for a key can become ready
   * together.
   */
  private boolean isAdmitted(InboundDelivery d, long now) {
    if (!crashes.mayStart(d, waiting.inOpenBatch(), now)) {
      batch.skipWait();
      state.wakeAt(now + CrashGuard.CHECK_NANOS, now);
      return false;
    }
    long wait = turns.nanosUntilAdmitted(d, now);
    if (wait > 0) {
      statistics.countRateLimitWait(now, wait);
      state.wakeAt(now + wait, now);
    } else {
      candidates.admitted(d, now);
    }
    return wait == 0;
  }

  /**
   * Returns whether another handler should look for a message. If not, the channel was polled to
   * its end, so it will announce its next message.
   */
  public boolean pollAhead(long now) {
    if (settings.batchSize() > 1 || hasMore()) {
      return true;
    }
    candidates.pollAhead(now);
    return hasMore();
  }

  /** Returns whether {@link #next} would probably return another message. */
  public boolean hasMore() {
    assert state.isLocked();
    ConsumerChannel channel = state.channel();
    // At a limit, the channel was not polled to its end, so it does not announce the next message.
    return hasReadyOrDue()
        || backOff.hasWaiting()
        || candidates.stoppedAtLimit()
        || (channel != null && !channel.isLost() && channel.link().waiting() > 0);
  }
}
