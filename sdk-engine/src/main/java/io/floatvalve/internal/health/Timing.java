package io.floatvalve.internal.health;

import io.floatvalve.internal.latency.Distribution;
import io.floatvalve.internal.latency.LatencySnapshot;
import java.time.Duration;

/**
 * The percentiles of one latency, such as the confirm time, as the health rules use them. All are
 * zero if there are no samples.
 */
public record Timing(long count, Duration min, Duration p50, Duration p90, Duration p99) {
  public static final Timing NONE =
      new Timing(0, Duration.ZERO, Duration.ZERO, Duration.ZERO, Duration.ZERO);

  /** Returns {@link #NONE} if there are no samples. */
  public static Timing of(Distribution latencies) {
    if (latencies.count() == 0) {
      return NONE;
    }
    return new Timing(
        latencies.count(),
        Duration.ofNanos(latencies.nanosAt(0)),
        Duration.ofNanos(latencies.nanosAt(50)),
        Duration.ofNanos(latencies.nanosAt(90)),
        Duration.ofNanos(latencies.nanosAt(99)));
  }

  /** Returns the percentiles of those samples of a stage that are not also in another one. */
  public static Timing without(LatencySnapshot latencies, String stage, String subset) {
    // The two are not read at the same instant, so the subset can have samples of its own.
    return of(latencies.stageOrEmpty(stage).without(latencies.stageOrEmpty(subset)));
  }
}
