package io.floatvalve.internal.consume;

import io.floatvalve.internal.consume.lifecycle.ChannelCleanup;
import io.floatvalve.internal.consume.lifecycle.ConsumerRecovery;
import io.floatvalve.internal.consume.lifecycle.HandlerWaits;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.receive.MessageSelector;
import io.floatvalve.internal.consume.settle.FailureHandler;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.spi.ReceiveLink;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Lets the in-memory brokers of {@code floatvalve-test} ask whether a consumer has finished its
 * work, and skip the times that it would wait: retry delays, the wait for a full batch, and the
 * pauses of backing off. So an application's test of a five-minute retry delay ends at once. They
 * can also make it forget its messages between tests. Production code does not call it.
 */
public final class ConsumerTestControl {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final WaitingDeliveries waiting;
  private final BackOffController backOff;
  private final RunningCalls calls;
  private final PrefetchController prefetch;
  private final FailureHandler failures;
  private final MessageSelector selector;
  private final HandlerWaits handlers;
  private final ChannelCleanup cleanup;
  private final ConsumerRecovery recovery;

  ConsumerTestControl(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      RunningCalls calls,
      PrefetchController prefetch,
      FailureHandler failures,
      MessageSelector selector,
      HandlerWaits handlers,
      ChannelCleanup cleanup,
      ConsumerRecovery recovery) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.waiting = held.waiting();
    this.backOff = backOff;
    this.calls = calls;
    this.prefetch = prefetch;
    this.failures = failures;
    this.selector = selector;
    this.handlers = handlers;
    this.cleanup = cleanup;
    this.recovery = recovery;
  }

  /** Returns whether no handler is running and no message is waiting. */
  public boolean isIdle() {
    return isDoneOr(
        link -> waiting.count() + unsettled.unacknowledged() == 0 && link.waiting() == 0);
  }

  /** Returns whether nothing happens until some time has passed. */
  public boolean isQuiet() {
    return isDoneOr(
        link ->
            Stream.of(Stage.HANDLING, Stage.CONFIRMING, Stage.FAILED)
                    .allMatch(stage -> unsettled.count(stage) == 0)
                && selector.waitsOnlyForTime(link, System.nanoTime()));
  }

  /** A test need not wait for a pull consumer, or for a consumer that starts no handlers. */
  private boolean isDoneOr(Predicate<ReceiveLink> condition) {
    ConsumerChannel channel = state.channel();
    return settings.pulls()
        || state.receiver() == null
        || state.locked(
            () ->
                calls.count() + unsettled.count(Stage.CONFIRMING) == 0
                    && (state.isStopped() || channel == null || condition.test(channel.link())));
  }

  /** Returns how many attempts have ended. Outage failures that use no attempt do not count. */
  public long attempts() {
    return state.locked(
        () ->
            unsettled.count(Outcome.ACKNOWLEDGED)
                + unsettled.count(Outcome.RETRIED)
                + unsettled.retriedLocally()
                + unsettled.count(Outcome.DEAD_LETTERED)
                + unsettled.count(Outcome.DISCARDED));
  }

  /** Returns how many messages have become dead letters, or were discarded. */
  public long givenUp() {
    return state.locked(
        () -> unsettled.count(Outcome.DEAD_LETTERED) + unsettled.count(Outcome.DISCARDED));
  }

  public void skipRetryDelays() {
    failures.skipDelays();
  }

  /** Starts the open batch, and ends the waits of backing off. */
  public void skipWaits() {
    state.lock();
    try {
      if (state.isStopped() || settings.pulls()) {
        return;
      }
      selector.skipBatchWait();
      backOff.skipWaits(System.nanoTime());
    } finally {
      state.unlock();
    }
    prefetch.updateChannel();
    state.wake();
  }

  public void skipMaxOutage() {
    state.runLocked(() -> backOff.maxOutage().skip(System.nanoTime()));
  }

  /** Starts no further handlers. Returns the task that undoes that, but not an earlier pause. */
  public Runnable pause() {
    if (state.locked(state::isPaused)) {
      return () -> {};
    }
    state.pause();
    return recovery::resume;
  }

  /** Returns false if handlers are still running at this {@link System#nanoTime}. */
  public boolean awaitHandlers(long deadline) {
    return settings.pulls() || handlers.await(deadline, false);
  }

  /** Drops the messages that wait in memory, and ends backing off. No handler may be running. */
  public void forgetMessages() {
    state.runLocked(
        () -> {
          cleanup.forgetAll();
          backOff.forgetCalls(System.nanoTime());
        });
  }
}
