package io.floatvalve.internal.consume.diagnosis;

import io.floatvalve.internal.health.ConsumerSnapshot.Recent;
import io.floatvalve.internal.health.ConsumerSnapshot.Since;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.LastCalls;
import io.floatvalve.internal.health.LastSeconds;
import io.floatvalve.internal.health.StallDetector;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencyView;
import io.floatvalve.internal.spi.Observation;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Remembers a consumer's counters and latencies of the last few seconds, and when a message last
 * arrived or was settled. Counters only tell totals, but the health rules need to know what has
 * happened recently, such as "800 messages in the last 2 seconds".
 *
 * <p>It also feeds the {@link StallDetector}, which notices that messages are waiting but none is
 * processed. Not thread-safe.
 */
final class ConsumerHistory {
  private record Sample(long nanos, ConsumerStatus status, long broken, LatencySnapshot latencies) {
    Timing until(LatencySnapshot later, String stage) {
      return Timing.of(later.stageOrEmpty(stage).since(latencies.stageOrEmpty(stage)));
    }
  }

  private final LastSeconds<Sample> samples;
  private final StallDetector stall = new StallDetector();
  private ConsumerStatus last;
  private long generation;
  private long receivedByChannel;
  private long broken; // messages of the current channel that could not be read
  private long openedNanos;

  private long arrivedNanos;
  private long settledNanos;
  private long emptyNanos;
  private long withoutWorkNanos;
  private boolean hadWork;
  private boolean connected;

  ConsumerHistory(ConsumerStatus first, long now) {
    openedNanos = now;
    arrivedNanos = now;
    settledNanos = now;
    emptyNanos = now;
    withoutWorkNanos = now;
    last = first;
    samples = new LastSeconds<>(now, new Sample(now, last, 0, LatencySnapshot.empty()));
  }

  /**
   * Records when the counters last changed.
   *
   * @param foundNoMessage whether a free handler has found no message since the last call
   */
  void update(
      long now,
      ConsumerStatus status,
      boolean connectedNow,
      @Nullable Observation observation,
      boolean foundNoMessage) {
    long number = status.channel().generation() == 0 ? generation : status.channel().generation();
    if (connectedNow && (!connected || number != generation)) {
      openedNanos = now;
    }
    connected = connectedNow;
    if (number != generation) {
      generation = number;
      receivedByChannel = 0;
      broken = 0;
    }
    if (observation != null) {
      broken = observation.broken();
      if (observation.received() != receivedByChannel) {
        receivedByChannel = observation.received();
        arrivedNanos = now;
      }
    }

    if (status.settled() != last.settled()) {
      settledNanos = now;
    }
    if (status.unsettled().waiting() == 0
        || (foundNoMessage && status.unsettled().waitingInEngine() == 0)) {
      emptyNanos = now;
    }

    // While a batch fills, messages that wait for a rate limit to join it are no standstill.
    int waiting = status.unsettled().collected() > 0 ? 0 : status.unsettled().waiting();
    boolean hasWork =
        status.state() == ConsumerStatus.State.RUNNING
            && waiting + status.inHandlers() + status.failures().pending() > 0;
    if (!hasWork || !hadWork) {
      withoutWorkNanos = now;
    }
    hadWork = hasWork;
    long unused = stall.update(now, status.polled() + status.settled(), hasWork);
    last = status;
  }

  /**
   * Must follow {@link #update} while a free handler waits for a rate limit. That time is no
   * standstill, and the messages do not wait because the handlers are busy.
   */
  void recordRateLimitWait(long now) {
    emptyNanos = now;
    withoutWorkNanos = now;
    hadWork = false;
    long unused = stall.update(now, last.polled() + last.settled(), false);
  }

  /**
   * Keeps the last status if a sample is due. Reads the latencies only if they may have changed.
   */
  void sample(long now, Supplier<LatencySnapshot> latencies) {
    if (samples.isDue(now)) {
      Sample newest = samples.newest();
      boolean same =
          last.polled() == newest.status.polled() && last.settled() == newest.status.settled();
      samples.add(now, new Sample(now, last, broken, same ? newest.latencies : latencies.get()));
    }
  }

  /** Returns whether the consumer runs, has no messages, and has not changed for this time. */
  boolean isIdle(long now, Duration time) {
    return last.state() == ConsumerStatus.State.RUNNING
        && !hadWork
        && last.handlers().calls() == 0
        && Math.min(now - settledNanos, now - openedNanos) >= time.toNanos();
  }

  StallDetector stall() {
    return stall;
  }

  ConsumerStatus earlierStatus(long now) {
    return samples.twoSecondsAgo(now).status;
  }

  /** Failed calls end early, so they do not show how long a call usually takes. */
  Timing earlierHandling(long now) {
    return Timing.without(
        samples.twoSecondsAgo(now).latencies, "started-handled", LatencyView.FAILED);
  }

  Recent recent(long now, LatencySnapshot all, LastCalls.Latest lastCalls) {
    Sample base = samples.twoSecondsAgo(now);
    Timing age = base.until(all, "stored-arrived");
    return new Recent(
        Duration.ofNanos(Math.max(1, now - base.nanos)),
        Math.max(0, broken - base.broken),
        base.until(all, "started-handled"),
        samples.oneSecondAgo(now).until(all, "started-handled"),
        lastCalls,
        base.until(all, "arrived-started"),
        age.count() > 0 ? age : base.until(all, "published-arrived"));
  }

  Since since(long now) {
    return new Since(
        elapsed(now, openedNanos),
        elapsed(now, arrivedNanos),
        elapsed(now, settledNanos),
        elapsed(now, emptyNanos),
        elapsed(now, withoutWorkNanos));
  }

  private static Duration elapsed(long now, long then) {
    return Duration.ofNanos(Math.max(0, now - then));
  }
}
