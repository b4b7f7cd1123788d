package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.spi.Observation;

/**
 * One step of adapting the prefetch, which the timer repeats. The new prefetch reaches the channel
 * before the excess prefetched messages are passed on, so that they do not come back.
 */
public final class PrefetchAdjustment {
  private final ConsumerState state;
  private final RunningCalls calls;
  private final PrefetchController prefetch;
  private final ExcessRequeuer requeuer;

  public PrefetchAdjustment(
      ConsumerContext context,
      RunningCalls calls,
      PrefetchController prefetch,
      ExcessRequeuer requeuer) {
    this.state = context.state();
    this.calls = calls;
    this.prefetch = prefetch;
    this.requeuer = requeuer;
  }

  /** Returns whether this must be repeated soon, even if no message arrives. */
  public boolean run(long now, ConsumerChannel channel, Observation observation) {
    boolean handsOver = channel.link().handsOverAsRetries();
    int running;
    boolean startWasSlow;
    ExcessRequeuer.Plan excess;
    state.lock();
    try {
      running = calls.count();
      startWasSlow = prefetch.adapt(now, channel, observation, running);
      excess = requeuer.begin(channel, observation.waiting(), handsOver, now);
    } finally {
      state.unlock();
    }
    prefetch.updateChannel();
    if (startWasSlow) {
      prefetch.warnOfSlowStart();
    }
    if (excess != null) {
      requeuer.finish(excess, now);
    }
    return excess != null || running > 0;
  }
}
