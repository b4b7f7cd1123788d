package io.floatvalve.internal.consume;

import io.floatvalve.internal.consume.diagnosis.ConsumerDiagnosis;
import io.floatvalve.internal.consume.handle.HandlerTimeout;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.receive.CrashGuard;
import io.floatvalve.internal.consume.receive.PrefetchAdjustment;
import io.floatvalve.internal.consume.settle.FailureHandler;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.Receiver;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.spi.Observation;
import org.jspecify.annotations.Nullable;

/**
 * What the {@link ConsumerTimer} does for one consumer at each tick. It starts the retries that are
 * due, enforces {@code handlerTimeout}, and adapts the prefetch. It also lets the diagnosis report
 * slow handlers, stalls and throttling.
 */
final class PeriodicChecks {
  private static final long INACTIVE_CHECK_NANOS = 950_000_000L;

  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final WaitingDeliveries waiting;
  private final BackOffController backOff;

  private final ConsumerStatistics statistics;
  private final FailureHandler failures;
  private final CrashGuard crashes;
  private final PrefetchAdjustment prefetch;
  private final HandlerTimeout handlerTimeout;

  private final ConsumerDiagnosis diagnosis;
  private long checkedNanos; // used by the timer only

  PeriodicChecks(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      ConsumerStatistics statistics,
      FailureHandler failures,
      CrashGuard crashes,
      PrefetchAdjustment prefetch,
      HandlerTimeout handlerTimeout,
      ConsumerDiagnosis diagnosis,
      long now) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.waiting = held.waiting();
    this.backOff = backOff;

    this.statistics = statistics;
    this.failures = failures;
    this.crashes = crashes;
    this.prefetch = prefetch;
    this.handlerTimeout = handlerTimeout;

    this.diagnosis = diagnosis;
    this.checkedNanos = now;
  }

  /** Returns whether there is work. */
  boolean run(long now) {
    ConsumerChannel channel = state.channel();
    statistics.detectThrottling(now, channel);
    failures.startDueAttempts(now);
    handlerTimeout.check(now);
    state.runLocked(() -> crashes.endCalls(now));
    Receiver current = state.receiver();
    if (current != null) {
      current.replaceBusyPoller(now);
    }
    if (state.isActive() || now - checkedNanos >= INACTIVE_CHECK_NANOS) {
      state.setActive(false);
      checkedNanos = now;
      measure(now, channel, current != null);
    }
    return state.locked(
        () -> state.isActive() || unsettled.oldest() != null || waiting.count() > 0);
  }

  private void measure(long now, @Nullable ConsumerChannel channel, boolean started) {
    diagnosis.reportSlowHandlers(now);
    backOff.tick(now);
    Observation observation = ConsumerChannel.observe(channel);
    diagnosis.sampleFindings(now, started, observation);
    diagnosis.detectStall(now, channel, observation);
    if (channel != null && observation != null && started) {
      statistics.recordPermits(observation.unusedPrefetch());
      channel.roundTrip().tick(now, channel.link(), observation);
      if (prefetch.run(now, channel, observation)) {
        state.setActive(true);
      }
      if (observation.waiting() > 0) {
        state.wake();
      }
    }
  }
}
