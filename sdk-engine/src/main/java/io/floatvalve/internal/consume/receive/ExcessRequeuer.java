package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.PrefetchController.Excess;
import io.floatvalve.internal.consume.settle.Acknowledger;
import io.floatvalve.internal.consume.settle.FailureActions;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.OpenBatch;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Turn;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Passes the excess prefetched messages of a consumer on to other consumers, when it is paused, in
 * an outage, stuck or too slow for them. It requeues them, or moves them to the retry queue without
 * counting an attempt. A pull consumer does this only in a pause.
 *
 * <p>Some messages stay until a handler is free, even if another process is idle. A message that
 * waits in memory for a retry is not requeued. And a consumer whose handlers hang keeps two waiting
 * messages, and on RabbitMQ one more for each handler.
 *
 * <p>In an outage, or during a {@code retryAfter} of more than a second, an unordered consumer acts
 * as if it were paused. Unless its prefetch is fixed, it fetches one message at a time to test
 * whether the outage is over. Pulsar sends a producer's whole batch even then, so each test can
 * move the rest of that batch to the retry topic.
 *
 * <p>The timer calls {@link #begin} under the consumer's lock, and {@link #finish} without it. In
 * between, the prefetch is lowered, so that the messages do not come back.
 */
public final class ExcessRequeuer {
  private static final long REQUEUE_EVERY_NANOS = 100_000_000L;

  /** Which messages move to the retry queue. */
  enum Republish {
    NONE,
    /** In an outage: those that have not started, before the others are requeued. */
    UNSTARTED,
    /** In a pause: only those that could not be requeued. */
    REMAINING
  }

  /** What {@link #finish} has to do. */
  record Plan(ConsumerChannel channel, Excess excess, Republish republish) {}

  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final OpenBatch batch;
  private final WaitingDeliveries waiting;
  private final BackOffController backOff;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final FailureActions failures;
  private final ChannelPoller poller;
  private long requeuedNanos = System.nanoTime() - REQUEUE_EVERY_NANOS;

  public ExcessRequeuer(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      PrefetchController prefetch,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      FailureActions failures,
      ChannelPoller poller) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.batch = held.batch();
    this.waiting = held.waiting();
    this.backOff = backOff;
    this.prefetch = prefetch;
    this.statistics = statistics;
    this.acknowledger = acknowledger;
    this.failures = failures;
    this.poller = poller;
  }

  /**
   * Returns null if the consumer keeps all its messages, as an ordered one always does. A consumer
   * that keeps nothing also gives up the messages that it has polled, but not started.
   *
   * @param handsOver the result of {@link ReceiveLink#handsOverAsRetries}, read outside the lock
   */
  @Nullable Plan begin(ConsumerChannel channel, int buffered, boolean handsOver, long now) {
    assert state.isLocked();
    boolean canRequeue = state.mayRequeue() && channel.link().traits().requeues();
    Excess excess = canRequeue ? prefetch.excess(buffered, now) : null;
    if (excess == null) {
      return null;
    }
    boolean keepsNothing = excess.keep() == 0;
    Republish republish =
        keepsNothing ? whatToRepublish(channel.link(), handsOver, now) : Republish.NONE;
    if (keepsNothing && republish != Republish.UNSTARTED) {
      requeueUnstarted();
    }
    return new Plan(channel, excess, republish);
  }

  /**
   * In a pause, requeues the polled messages that no handler has started, where the adapter can.
   */
  private void requeueUnstarted() {
    InboundDelivery large = waiting.overLimit();
    if (large != null && large.channel().link().takeBackInPause(large.received())) {
      waiting.setOverLimit(null);
      statistics.countRequeued(1);
    }
    batch.removeAll().stream().filter(each -> !requeue(each)).forEach(batch::add);
    for (int i = unsettled.ready(); i > 0; i--) {
      InboundDelivery next = unsettled.pollReady();
      if (next != null && !requeue(next)) {
        unsettled.addReady(next);
      }
    }
    for (int i = unsettled.dueRetries(); i > 0; i--) {
      InboundDelivery next = unsettled.pollDueRetry();
      if (next != null && !requeue(next)) {
        unsettled.addDueRetry(next);
      }
    }
  }

  private boolean requeue(InboundDelivery d) {
    boolean taken = d.localAttempts() == 0 && d.channel().link().takeBackInPause(d.received());
    if (taken) {
      acknowledger.remove(d, Outcome.REQUEUED);
    }
    return taken;
  }

  private Republish whatToRepublish(ReceiveLink link, boolean handsOver, long now) {
    boolean paused = state.isPaused();
    boolean needed = !paused || handsOver || backOff.hasWaiting();
    if (!needed || !failures.republishesUncounted(link, now)) {
      return Republish.NONE;
    }
    return paused ? Republish.REMAINING : Republish.UNSTARTED;
  }

  void finish(Plan plan, long now) {
    assert !state.isLocked();
    if (plan.republish == Republish.UNSTARTED) {
      republishUnstarted(plan.channel, now);
    }
    if (now - requeuedNanos >= REQUEUE_EVERY_NANOS) {
      requeueWaiting(plan, now);
      if (plan.republish == Republish.REMAINING) {
        republishUnstarted(plan.channel, now);
      }
    }
  }

  private void requeueWaiting(Plan plan, long now) {
    ReceiveLink link = plan.channel.link();
    // Without other consumers, an outage keeps the message for its next call.
    boolean keepsOne = plan.excess.probing() && !link.hasUnsubscribed();
    int requeued = link.requeueWaiting(keepsOne ? 1 : plan.excess.keep());
    if (requeued > 0) { // if 0, the next tick tries again
      requeuedNanos = now;
      statistics.countRequeued(requeued);
    }
  }

  private void republishUnstarted(ConsumerChannel channel, long now) {
    boolean unsubscribed = channel.link().hasUnsubscribed();
    state
        .locked(() -> removeUnstartedForRetry(channel, unsubscribed, now))
        .forEach(each -> failures.retryUncounted(each, Duration.ZERO));
  }

  /**
   * Removes the messages that could start, so that the caller can move them to the retry queue
   * without using an attempt. Unlike a requeue, that is possible for any message, also for the rest
   * of a batch and for a redelivered one. The messages in the buffer of the channel stay unless it
   * has {@code unsubscribed}, because the broker would send new ones.
   */
  private List<InboundDelivery> removeUnstartedForRetry(
      ConsumerChannel channel, boolean unsubscribed, long now) {
    if (state.receivingChannel() != channel) {
      return List.of();
    }
    // These have failed while the retry queue could not be used.
    backOff.removeAll().forEach(unsettled::addReady);
    for (InboundDelivery d = unsettled.pollDueRetry(); d != null; d = unsettled.pollDueRetry()) {
      unsettled.addReady(d);
    }
    List<InboundDelivery> all = batch.removeAll();
    for (InboundDelivery d = unsettled.pollReady(); d != null; d = unsettled.pollReady()) {
      all.add(d);
    }
    all.removeIf(each -> !markForRetry(each, now));
    while (unsubscribed && channel.link().waiting() > 0) {
      InboundDelivery next = poller.poll(Turn.NEW, now);
      if (next == null) {
        break;
      }
      if (markForRetry(next, now)) {
        all.add(next);
      }
    }
    return all;
  }

  private boolean markForRetry(InboundDelivery d, long now) {
    if (PendingOutput.hasFailed(d.output()) || !d.tryDecide()) {
      unsettled.addReady(d);
      return false;
    }
    if (!d.outage().hasFailed()) {
      d.setOutage(d.outage().withLast(backOff.rule().handedOver(now)));
    }
    unsettled.changeStage(d, Stage.FAILED);
    return true;
  }
}
