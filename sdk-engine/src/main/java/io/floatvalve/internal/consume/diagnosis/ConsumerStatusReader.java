package io.floatvalve.internal.consume.diagnosis;

import io.floatvalve.internal.consume.lifecycle.ConsumerRecovery;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.ConsumerStatus.Buffer;
import io.floatvalve.internal.health.ConsumerStatus.Handlers;
import io.floatvalve.internal.health.ConsumerStatus.Outcomes;
import io.floatvalve.internal.health.ConsumerStatus.State;
import io.floatvalve.internal.health.ConsumerStatus.Unsettled;
import io.floatvalve.internal.spi.Observation;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Reads the state and the counters of one consumer into a {@link ConsumerStatus}, for metrics and
 * health checks. It holds the consumer's lock meanwhile, so that the numbers agree with each other.
 */
public final class ConsumerStatusReader {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final WaitingDeliveries waiting;
  private final BackOffController backOff;
  private final RunningCalls calls;
  private final ConsumerStatistics statistics;
  private final ConsumerRecovery recovery;

  public ConsumerStatusReader(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      RunningCalls calls,
      ConsumerStatistics statistics,
      ConsumerRecovery recovery) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.waiting = held.waiting();
    this.backOff = backOff;
    this.calls = calls;
    this.statistics = statistics;
    this.recovery = recovery;
  }

  ConsumerStatus read(@Nullable ConsumerChannel channel, @Nullable Observation observation) {
    Buffer buffer =
        channel == null || observation == null ? Buffer.NONE : bufferOf(channel, observation);
    return state.locked(() -> readLocked(channel, observation, buffer));
  }

  private static Buffer bufferOf(ConsumerChannel channel, Observation o) {
    int retries = channel.link().heldRetries();
    return new Buffer(o.prefetch(), o.unusedPrefetch(), o.waitingBytes(), retries, o.partlyAcked());
  }

  private ConsumerStatus readLocked(
      @Nullable ConsumerChannel channel, @Nullable Observation observation, Buffer buffer) {
    if (channel != null && observation != null) {
      statistics.countUnreadable(channel, observation.broken());
    }
    long now = System.nanoTime();
    Handlers handlers = handlers(now);
    int pending =
        unsettled.failed()
            + unsettled.count(Stage.CONFIRMING)
            + unsettled.count(Stage.HANDLING)
            - handlers.messages();
    Outcomes outcomes = statistics.outcomes();
    return new ConsumerStatus(
        now,
        stateOf(channel),
        statistics.describe(channel),
        buffer,
        unsettled(observation == null ? 0 : observation.waiting(), now),
        handlers,
        statistics.failures(pending),
        statistics.totals(outcomes.requeued()),
        outcomes);
  }

  private Unsettled unsettled(int buffered, long now) {
    InboundDelivery oldest = unsettled.oldest();
    while (oldest != null
        && (oldest.stage() == Stage.SETTLED_IN_HANDLER || oldest.stage() == Stage.EARLY)) {
      oldest = oldest.next();
    }
    Duration age = Duration.ofNanos(oldest == null ? 0 : Math.max(0, now - oldest.receivedNanos()));
    int collected = waiting.collected(now);
    int polled = waiting.count() - collected;
    long bytes = unsettled.bytes() + unsettled.pendingBytes();
    return new Unsettled(
        polled + buffered, polled, collected, unsettled.count(Stage.EARLY), bytes, age);
  }

  private Handlers handlers(long now) {
    int messages = unsettled.count(Stage.HANDLING);
    int running = messages;
    if (!settings.pulls()) {
      running = calls.count();
      // A failed message keeps its stage for a moment after the next call has taken its place.
      messages = Math.min(messages, calls.messages());
    }
    long busyNanos = calls.busyNanos(now);
    boolean pollLimited = statistics.wasPollLimited(now);
    return new Handlers(messages, running, backOff.limit(), busyNanos, pollLimited);
  }

  private State stateOf(@Nullable ConsumerChannel channel) {
    assert state.isLocked();
    if (state.isClosed()) {
      return State.CLOSED;
    }
    if (state.isClosing()) {
      return State.DRAINING;
    }
    if (state.isSuspended()) {
      return State.IDLE;
    }
    if (channel == null || !channel.isConnected() || recovery.isLostRepeatedly(channel)) {
      return State.RECOVERING;
    }
    if (!state.isStarted()) {
      return State.IDLE;
    }
    return state.isPaused() ? State.PAUSED : State.RUNNING;
  }
}
